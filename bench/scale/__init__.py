"""The speed of the APIs, and an evacuation, in a cloud with many compute nodes and servers.

    python -m bench.scale FILE nodes 30          replaces libvirt with Nova's fake driver, and adds 30 compute nodes
    python -m bench.scale FILE servers 1000      creates servers; `ports 1000` creates ports
    python -m bench.scale FILE evacuate 30       cuts the power of a compute node with that many servers
    python -m bench.scale FILE quiet             stops the added nodes and Pacemaker's monitors, for the next two
    python -m bench.scale FILE settings NAME     restarts the APIs with the settings `quorate`, `47d1c271` or `kolla`
    python -m bench.scale FILE rally lists=60    times `tokens`, `lists`, `long_lists` or `creations`, so many times

FILE is that of a running reference cloud in the lab. `nodes` deletes its servers, and the lab is of no other use later.
After `settings`, wait until the processors are idle: Neutron's workers load OVN's databases for minutes.
`quorate` and `rally` must be on the path. Rally needs its own environment: `pip install rally openstacksdk`.

__main__    the command
population  compute nodes, servers and ports, and the evacuation
copies      multiplies servers and ports in the database
fake_nodes  the program on the compute nodes
settings    the compared settings
timing      runs Rally
scenario    the requests, as a plugin of Rally
"""
