"""`backup` and `restore`.

backup          `backup`: protect the cloud's data against deletion and destruction
backup_extract  `backup extract`: the cluster file and state folder, on a new machine
restore         `restore`: replace databases or tables by those of a backup
backup_site     their shared options and texts
"""
