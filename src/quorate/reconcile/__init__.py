"""Compares a cloud with its databases, and makes them agree after a restore. That rewinds only the databases.

reality      the servers that the compute nodes really have
records      what the databases say of servers, volumes and ports
corrections  changes of the restored data before it is used, so that no running server is harmed
volumes      such changes of volumes' attachments and sizes
evacuations  such changes of evacuations and moves that have ended since
credentials  Identity's credentials, encrypted again with the current key
afterwards   OVN, Placement, service passwords and caches, after the exchange
restored_accounts
             restarts of API servers whose accounts a restore has replaced
older_release
             what the migrated data of an earlier release still lacks
differences  what only an operator can solve, each with its command
audit        those and further differences in the running cloud, for `quorate audit`
pending      the differences of a restore in the state folder, for `quorate status`
"""
