"""The work of a failover in a node of the lab, and on this machine without the lab's kernel.

__main__   the command
steps      the program that measures, in both places
"""
