"""A site as a whole: the procedures that combine several of the layers below.

applying     `plan` and `apply`, for controllers and compute nodes
offerings    their last phase: external networks, flavors, images and default quotas
upgrade      `upgrade`: its blockers, the servers that can't move, and the hosts in turn
releasing    `upgrade` to the next release of OpenStack, in stages
maintenance  `maintain`, with a comparison of the records before and after
rotating     `rotate`: new secrets and CAs, in three stages
keys         `keys`: the comparison, rotation and revocation of Identity's keys
checking     what `check` examines, and its answer to `--what-if`
check_input  the files that `check` gets, in any form
journals     the journals of a service, for `logs`
health       everything that `status` reports, and its verdict
last_survey  what `check` remembers of the last `status`
"""
