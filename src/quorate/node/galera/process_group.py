"""A closed process group of Corosync (cpg_overview(3)): programs on several nodes that exchange messages.

Corosync encrypts the messages, sends them over any ring that works, and reports the members on lost nodes.
"""

import ctypes
import enum
from typing import Any

LIBRARY = "libcpg.so.4"
OK, DISPATCH_ALL, AGREED, NODE_DOWN = 1, 2, 2, 3
"""From <corosync/corotypes.h> and <corosync/cpg.h>."""


class Event(enum.Enum):
    """What a member learns."""

    MESSAGE = enum.auto()
    NODE_LOST = enum.auto()


class Name(ctypes.Structure):
    """`struct cpg_name`."""

    _fields_ = (("length", ctypes.c_uint32), ("value", ctypes.c_char * 128))


class Member(ctypes.Structure):
    """`struct cpg_address`."""

    _fields_ = (("node", ctypes.c_uint32), ("process", ctypes.c_uint32), ("reason", ctypes.c_uint32))


class Buffer(ctypes.Structure):
    """`struct iovec`."""

    _fields_ = (("start", ctypes.c_char_p), ("length", ctypes.c_size_t))


GROUP = (ctypes.c_uint64, ctypes.POINTER(Name))
MEMBERS = (ctypes.POINTER(Member), ctypes.c_size_t)
OnMessage = ctypes.CFUNCTYPE(None, *GROUP, ctypes.c_uint32, ctypes.c_uint32, ctypes.c_void_p, ctypes.c_size_t)
OnChange = ctypes.CFUNCTYPE(None, *GROUP, *MEMBERS, *MEMBERS, *MEMBERS)


class Callbacks(ctypes.Structure):
    """`cpg_callbacks_t`."""

    _fields_ = (("message", OnMessage), ("change", OnChange))


class Group:
    """This process as a member. Each method raises ConnectionError if Corosync doesn't run, or refuses."""

    def __init__(self, name: str) -> None:
        self._library, self._handle = ctypes.CDLL(LIBRARY), ctypes.c_uint64()
        self._events: list[Event] = []
        self._callbacks = Callbacks(OnMessage(self._on_message), OnChange(self._on_change))
        if (status := self._library.cpg_initialize(ctypes.byref(self._handle), ctypes.byref(self._callbacks))) != OK:
            raise ConnectionError(f"cpg_initialize has returned {status}")
        try:
            self._call("cpg_join", ctypes.byref(Name(len(name), name.encode())))
        except ConnectionError:
            self.close()
            raise

    def fileno(self) -> int:
        """The descriptor that is readable while there are events."""
        descriptor = ctypes.c_int()
        self._call("cpg_fd_get", ctypes.byref(descriptor))
        return descriptor.value

    def events(self) -> list[Event]:
        """The events since the last call. It doesn't wait."""
        self._call("cpg_dispatch", DISPATCH_ALL)
        events, self._events = self._events, []
        return events

    def send(self, message: bytes) -> None:
        """Sends it to all members, including this one."""
        self._call("cpg_mcast_joined", AGREED, ctypes.byref(Buffer(message, len(message))), 1)

    def close(self) -> None:
        """Leaves the group."""
        self._library.cpg_finalize(self._handle)

    def _call(self, function: str, *arguments: object) -> None:
        if (status := getattr(self._library, function)(self._handle, *arguments)) != OK:
            raise ConnectionError(f"{function} has returned {status}")

    def _on_message(self, *_: object) -> None:
        self._events.append(Event.MESSAGE)

    def _on_change(self, *arguments: Any) -> None:
        left, count = arguments[4:6]
        if any(member.reason == NODE_DOWN for member in left[:count]):
            self._events.append(Event.NODE_LOST)
