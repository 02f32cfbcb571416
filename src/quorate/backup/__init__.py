"""Backups. The database is copied on its active node, and restored through a second server.

routine      makes and verifies the backups of a site
restoring    a restore from beginning to end
cloud        compares restored databases with the running cloud
extras       what a backup has besides the database
site_settings
             backs up the cluster file and the state folder, also after a change
warnings     what `status` and `check` report about backups
site         a site's key, and the database's hosts
opening      a site's target, with its credentials

targets      where backups are stored: what all places have in common
folders      a folder on this machine
remotes      another machine, over SFTP or in S3
catalogue    the backups in a folder, and whether each is complete and unchanged
signed       signed descriptions: only backups by an owner of the key are accepted
lost         the backups of databases that were lost with their hosts
making       makes a backup
logs         copies the changes after a backup: MariaDB's binary logs
images       the images, each stored once
verified     whether a backup was restored and checked in the last two weeks
attempts     failed and old backups
records      the files in the state folder for both
settings     the cluster file and the state folder
scratch      restores a backup into a second server on a node, checks it, and moves data into the running server
selection    what a restore replaces, and which tables depend on each other
replay       repeats these changes in the second server, until a moment
failures     turns the failures of programs on a node into messages

A backup leaves its node compressed and encrypted. The secret key stays in the state folder. To restore, a node gets a
key for the files of that backup alone.
"""
