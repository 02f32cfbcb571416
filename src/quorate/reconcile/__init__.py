"""Makes a cloud agree with its restored databases. A restore rewinds them, while servers and OVN stay as they are.

reality      the servers that the compute nodes really have
records      what the databases say of servers, volumes and ports
corrections  changes of the restored data before it is used, so that no running server is harmed
volumes      such changes of volumes' attachments and sizes
credentials  Identity's credentials, encrypted again with the current key
afterwards   OVN, Placement, service passwords and caches, after the exchange
restored_accounts
             restarts of API servers whose accounts a restore has replaced
differences  what only an operator can solve, each with its command
pending      those differences in the state folder, for `quorate status`
"""
