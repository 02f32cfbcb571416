"""The command line. A command parses its options, calls the layers below and prints the result.

Results go to standard output, progress and errors to standard error; both through `quorate.terminal`.

files     the commands for the cluster file
checking  `check` and `explain`
changing  the commands that change a cluster
watching  the commands that read a running cluster
backups   `backup` and `restore`
testing   the commands that test a cluster, and the lab

main       entry point; turns errors into messages and exit statuses
outline    the commands with their summaries, for `--help` and completion
reference  docs/commands.md, from the help of all commands
site       the options `--file`, `--output` and `--yes`
passing    options that belong to another program
moment     moments and durations, as people write them
progress   progress on a terminal, or as plain lines
signals    clean shutdown at SIGTERM and SIGHUP
"""
