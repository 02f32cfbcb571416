"""The file as text: parsed, expanded, and written.

document     parses YAML into plain data, with the position of every key and value
syntax       the line that causes a syntax error
characters   invisible characters: where they are accepted, and their names
encoding     decodes text files: UTF-8 or UTF-16, with or without a byte-order mark
short_forms  expands lists of hosts, groups of compute nodes and PDUs
ranges       expands ranges such as `cmp[01-30]`
writing      writes a cluster as a cluster file, with the origin of every value
"""
