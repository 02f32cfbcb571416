"""Longer times for nodes that may stall for more than a second. The cluster file names such nodes by its `token`."""

from quorate.cluster.model import Cluster

LONGEST = 60
"""Seconds. No short timeout or interval is stretched beyond it."""
LONGEST_FOR_SERVERS = 180
"""The same for servers, which need more processor time to answer or to stop."""
LONGEST_UNNOTICED = 30
"""Seconds. No monitor of a service without a second instance is less frequent on slow nodes."""


def stretched(seconds: int, cluster: Cluster, longest: int = LONGEST) -> int:
    """A short timeout or interval, longer for nodes that may stall for more than a second (`token`).

    Agents take longer on such nodes. A monitor that times out restarts a healthy server. After a stop that times out,
    the node is fenced.
    """
    return max(seconds, min(longest, round(seconds * cluster.token.total_seconds())))


def timeout(seconds: int, cluster: Cluster) -> int:
    """The timeout of a server's stop or monitor. With a longer one, its agent also waits longer for an answer."""
    return stretched(seconds, cluster, LONGEST_FOR_SERVERS)


def interval(seconds: int, cluster: Cluster) -> int:
    """The interval of a monitor. On slow nodes, frequent monitors would take a third of the processor time."""
    return stretched(seconds, cluster, LONGEST_UNNOTICED)


def request_limit(cluster: Cluster) -> int:
    """The longest time for an API request, in seconds. HAProxy and uWSGI then end it.

    It may wait for a failover, and afterwards for other requests that have waited.
    """
    return stretched(60, cluster, 300)
