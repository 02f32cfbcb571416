"""The commands that change a cluster.

converge     `plan` and `apply`: show and make the changes that the cluster file requires
plan_output  the result of `plan` as text and JSON
routine      `maintain`, `move` and `restart`
upgrade      `upgrade`: package updates, one host at a time
release      `upgrade` to the next release of OpenStack
effects      the effects of a change on clients
rotate       `rotate`: replace passwords, keys and certificates
keys         `keys`: compare and rotate the keys of the Identity service
recover      `recover`: continue a service with one of two different copies of its data
clean        `clean`: delete data that isn't in the cluster file any more
"""
