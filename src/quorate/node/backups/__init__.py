"""Backups and their restoration. Commands send these programs to a node; timers run the scheduled ones.

backup            sends an encrypted copy of the running database
logs              lists the database's binary logs, and sends parts of them, encrypted
binary_log        the format of these logs
marks             the same place in the logs of all servers of a Galera cluster
installations     tells the running database from a lost one
changes           which parts of these logs a target lacks; Quorate itself uses it, too
images            reads and writes the files of images, encrypted on their way
rclone            the command that stores backups on other machines
scratch           runs a second database with data from a backup
replay            repeats changes from binary logs in that second database
exchange          moves data from there into the running database
final_copy        copies the running database, with all changes until its clients were cut off
scheduled_backup  makes a backup of the database if one is due
scheduled_logs    copies the latest changes of the database into the folder of the latest backup
scheduled_images  copies new images to the backups
schedule          what these share: the configuration, the target and the results
retention         which scheduled backups are deleted
verification      restores a scheduled backup each week, as a test
turns             which server of a Galera cluster works for them
"""
