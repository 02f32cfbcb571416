"""`upgrade` to the next release of OpenStack: a series of runs of `apply`, with more and more services on that release.

stages     their order, the point of no return, and the steps of each run
checks     what the dry run shows: blockers, warnings and effects
procedure  takes the hosts through the stages, or back
present    the site with the releases that its hosts have, for other commands
"""
