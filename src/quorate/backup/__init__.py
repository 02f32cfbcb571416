"""Backups. The database is copied on its active node, and restored through a temporary MariaDB.

`quorate.node.backups` has the procedure that stores and verifies backups; a schedule runs the same one. This package
runs it from the operator's machine, and restores.

routine      makes, lists and verifies the backups of a site
restoring    a restore from beginning to end
extracting   gets the cluster file and the state folder back
cloud        compares restored databases with the running cloud
extras       what a backup has besides the database
site_settings
             backs up the cluster file and the state folder, also after a change
warnings     what `status` and `check` report about backups
site         a site's key, and the database's hosts
opening      a site's target, with its credentials

targets      the failures of a place for backups
folders      a folder on this machine
remotes      another machine, over SFTP or in S3
catalogue    the backups in a target, and which one a command uses
signed       the operator's keys for signed descriptions
lost         the backups of databases that were lost with their hosts
making       makes a backup
logs         copies the changes after a backup: MariaDB's binary logs
images       the images, each stored once
verified     whether a backup was restored and checked in the last two weeks
attempts     failed and old backups
records      the files in the state folder for both
settings     the cluster file and the state folder
scratch      restores a backup into a temporary MariaDB on a host, and moves data into the running one
selection    what a restore replaces, and which tables depend on each other
releases     migrates the data of an earlier release of OpenStack, and refuses that of a later one
replay       repeats these changes in the temporary MariaDB, until a moment
failures     runs programs on a host, and turns their failures into messages

A backup leaves its node compressed and encrypted. The secret key stays in the state folder. To restore, a node gets a
key for the files of that backup alone.
"""
