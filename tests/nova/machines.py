"""The programs of a cloud and their messages, in one thread. So a seed decides everything that happens.

A call runs at once. A cast waits in its receiver's queue until `deliver`, and so does a call to a dead node, although
it times out. Each effect of a program is a `step`, and a program can be killed before any of them.
"""

import contextlib
import copy
import functools
import logging
from collections import Counter, defaultdict
from concurrent.futures import Future
from types import SimpleNamespace

import oslo_messaging
from oslo_messaging.rpc.dispatcher import ExpectedException
from oslo_utils import timeutils

CONTROLLER = "ctl"
"""The API, the conductor and the scheduler. Others take over at once, so only the work in progress is lost."""


class Killed(BaseException):
    """Ends the work of a dead program. Its handlers change nothing, because their steps fail too."""


class Machines:
    def __init__(self, switch_to):
        self.dispatchers, self.queues, self.lives = {}, defaultdict(list), Counter()
        self.delayed = set()
        """The programs whose casts stay in their queues."""
        self.before_step = None
        """Gets the name of the program, and that of its step."""
        self._switch_to, self._stack = switch_to, []

    def listen(self, server):
        target = server._target
        self.dispatchers[target.server if target.topic == "compute" else target.topic] = server.dispatcher

    def kill(self, name):
        self.lives[name] += 1
        self.dispatchers.pop(name, None)
        self.queues[name] = [each for each in self.queues[name] if not hasattr(each, "is_thread")]

    @property
    def active(self):
        return self._stack[-1][0] if self._stack else None

    @contextlib.contextmanager
    def running(self, name):
        """A block as the work of a program. It ends silently if that is killed."""
        self._stack.append(own := (name, self.lives[name]))
        self._switch_to(name)
        try:
            yield
        except Killed:
            assert own[1] != self.lives[name], "another program was killed"
        finally:
            self._stack.pop()
            self._switch_to(self.active)

    def step(self, what):
        timeutils.advance_time_seconds(0.001)
        if self._stack and self.before_step and self._is_alive():
            self.before_step(self.active, what)
        if self._stack and not self._is_alive():
            raise Killed

    def as_step(self, function):
        @functools.wraps(function)
        def stepped(*arguments, **options):
            self.step(function.__qualname__)
            return function(*arguments, **options)

        return stepped

    def send(self, target, context, message, wait_for_reply=None, **_):
        """Replaces the function of oslo.messaging's driver."""
        if target.fanout:
            return None
        self.step(f"message {message['method']}")
        queue = target.server if target.topic == "compute" else target.topic
        incoming = SimpleNamespace(ctxt=context, message=copy.deepcopy(message), client_timeout=None)
        if not wait_for_reply or queue not in self.dispatchers:
            self.queues[queue].append(lambda: self.dispatchers[queue].dispatch(incoming))
        if not wait_for_reply:
            return None
        if queue in self.dispatchers:
            with self.running(self._program(queue)):
                try:
                    answer = self.dispatchers[queue].dispatch(incoming)
                except ExpectedException as error:
                    raise error.exc_info[1] from None
                if self._is_alive():
                    return answer
        raise oslo_messaging.MessagingTimeout(f"no answer from {queue}")

    def submit(self, function, *arguments):
        """Replaces the thread of a live migration."""
        future = Future()

        def work():
            try:
                function(*arguments)
            finally:
                future.set_result(None)

        work.is_thread = True
        self.queues[self.active].append(work)
        return future

    def deliver(self):
        while due := [each for each in self.dispatchers if self.queues[each] and each not in self.delayed]:
            try:
                with self.running(self._program(due[0])):
                    self.queues[due[0]].pop(0)()
            except AssertionError:
                raise
            except Exception as error:
                logging.warning("%s: %r", due[0], error, exc_info=not hasattr(error, "format_message"))

    def _is_alive(self):
        name, life = self._stack[-1]
        return life == self.lives[name]

    def _program(self, queue):
        return CONTROLLER if queue in ("conductor", "scheduler") else queue
