"""The changes that `quorate apply` can make.

Each is a step: a class that names the facts it needs, compares them with the design, and makes the change. `converge`
chooses and runs them.

step       the interface of a step, and the phases
obstacle   a problem that an operator must solve first
marks      unfinished work on a host that the next run must complete
locks      keeps commands of an interrupted run and of this one apart
host       the system of one host
storage    replicated volumes and external stores
pacemaker  the cluster, and the services that it runs
data       the content of the database, the brokers and Identity
removal    whatever has left the cluster file
"""
