"""Secrets, keys and certificates of a site, in a private folder beside its cluster file.

secrets       one file for each secret, created once and read only where it is needed
rollover      the stages in which `rotate` replaces a secret
records       small files about secrets, without their values
keyring       Fernet key repositories, and the two steps of their rotation
age           keys that encrypt and sign backups
handover      lets a node decrypt a single file of a backup
derived       values for scheduled backups, derived from secrets
authority     the site's certificate authority, and the certificates that it issues
internal      the same for connections between the cluster's own programs
consoles      the CA of the servers' consoles, with its revocation lists
certificates  reads certificates and keys, and checks them before a host gets them
"""
