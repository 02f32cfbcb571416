"""A site as a whole: the procedures that combine several of the layers below.

applying     `plan` and `apply`, for controllers and compute nodes
upgrade      `upgrade`: its blockers, the servers that can't move, and the hosts in turn
maintenance  `maintain`, with a comparison of the records before and after
health       everything that `status` reports, and its verdict
last_survey  what `check` remembers of the last `status`
"""
