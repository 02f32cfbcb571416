"""Hosts over SSH: one connection each, with strict host key checks.

This package doesn't know cluster files. It gets plain data, such as `Endpoint`.

ssh          runs commands and programs on hosts, and writes files
streams      runs programs that send or receive large data
connecting   logs in to a host
sudo         runs the commands of another user as root
turns        works on hundreds of hosts, with a limited number of connections
lease        a lock on several hosts
errors       the possible failures, each with its solution
inspection   reads the state of many hosts, each in one round trip
bare         reads the basic facts of a host without Python
guests       the virtual machines that run on a host
facts        what can be asked about a host, and what was found
generations  DRBD's identifiers, which show the copy with the latest data
pacemaker    Pacemaker's status of the cluster: whose counts, and what it contains
waiting      waits for a condition
idle         waits until Pacemaker has no action left to run
"""

from quorate.hosts.connecting import Endpoint
from quorate.hosts.errors import (
    AnswerTooLong,
    CommandFailed,
    CommandTimedOut,
    ConnectionLost,
    HostKeyChanged,
    HostKeyUnknown,
    KeyRefused,
    NotRoot,
    PythonMissing,
    SessionRefused,
    Unreachable,
)
from quorate.hosts.ssh import Host, Hosts, NewFile, Result

__all__ = [
    "AnswerTooLong",
    "CommandFailed",
    "CommandTimedOut",
    "ConnectionLost",
    "Endpoint",
    "Host",
    "HostKeyChanged",
    "HostKeyUnknown",
    "Hosts",
    "KeyRefused",
    "NewFile",
    "NotRoot",
    "PythonMissing",
    "Result",
    "SessionRefused",
    "Unreachable",
]
