"""Ends the work on servers that a failed host has left unfinished. It runs in Nova's Python.

rounds        what nova-compute looks for, and when
outcome       where a server belongs after an interrupted move
moves         how two nodes agree on that, and why no server runs twice
move_steps    the steps that finish or undo a move
lost_answers  a resize whose request gets no answer
tasks         a start, stop, reboot or snapshot that isn't executed anywhere
attachments   makes Nova and Cinder agree with the volumes of a domain
copies        removes a node's copy of a server that has left
in_nova       Nova's modules, context and clock
"""
