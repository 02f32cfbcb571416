"""Programs that break a node in a drill. Each is sent for one run.

impostor  replaces a service by one that hangs or returns errors
disk      breaks and repairs a volume, fills and empties a file system
clock     sets the clock wrong, and right again
"""
