"""Backups and their restoration.

One procedure decides what is stored and what counts as verified. `quorate.backup` runs it on the operator's machine,
and a schedule on the hosts. They differ in the target, in where the programs run, and in their keys.

archive           the backups of a cluster in a target: names, descriptions, and how data gets there
making            makes a backup
stored_logs       copies the changes after a backup
changes           which parts of the binary logs a target lacks
stored_images     copies images, and deletes those that no backup needs
verification      restores a backup as a test
signatures        signed descriptions: only backups by an owner of a key are accepted
targets           where backups are stored: what all places have in common
rclone            a target on another machine, over SFTP or in S3
programs          runs the following programs

These always run on a host:

backup            sends an encrypted copy of the running database
logs              lists the database's binary logs, and sends parts of them, encrypted
binary_log        the format of these logs
marks             the same place in the logs of all nodes of a Galera cluster
installations     tells the running database from a lost one
releases          the table with the release of OpenStack of each database
images            reads and writes the files of images, encrypted on their way
scratch           runs a temporary MariaDB with data from a backup
replay            repeats changes from binary logs in it
exchange          moves data from there into the running database
migration         migrates such data of an earlier release
sql               statements for MariaDB
final_copy        copies the running database, with all changes until its clients were cut off

Timers start the schedule:

scheduled_backup  makes a backup if one is due, and verifies one each week
scheduled_logs    copies the latest changes
scheduled_images  copies new images
schedule          what these share: the configuration, the target and the results
retention         which scheduled backups are deleted
turns             which node of a Galera cluster works for them
"""
