"""Steps for the content of the database, the brokers and Identity.

databases   databases, their accounts, and settings of the running server
passwords   the change of their passwords, without a rejected login
encryption  TLS between the services and their database
migrations  tables of the installed release, and Nova's cells
identity    Identity's first content, service accounts and the catalogue
openid      its records for logins through OpenID Connect
exemptions  Quorate's accounts are never locked, and their passwords don't expire
keys        key repositories of Identity
first       the first server of a new cluster of servers: RabbitMQ's, and those of OVN's databases
brokers     the password of the brokers' account, and unused streams
cookie      a new Erlang cookie for running brokers
caches      empties memcached
broker_accounts   the services' users in running brokers
second_passwords  the change of passwords in Identity, without a rejected login
compute_nodes  the availability zones of compute nodes
table_releases  the release of each database, for backups
"""
