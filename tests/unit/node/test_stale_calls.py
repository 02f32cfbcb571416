"""Which calls cmp1 executes after they have waited in its queue. tests/lab/test_server_safety.py has the real Nova."""

from types import SimpleNamespace

import pytest

from quorate.node.patches.safety.stale_calls import why_stale


def on(host, task=None, deleted=False):
    return SimpleNamespace(host=host, task_state=task, deleted=deleted)


@pytest.mark.parametrize(
    ("call", "sent", "now"),
    [
        ("start_instance", on("cmp1", "powering-on"), on("cmp2")),
        ("start_instance", on("cmp1", "powering-on"), on("cmp1", "rebuild_spawning")),
        ("reboot_instance", on("cmp1"), on(None)),
        ("reboot_instance", on("cmp1"), on("cmp1", deleted=True)),
        ("terminate_instance", on("cmp1"), on("cmp2")),
        ("unshelve_instance", on(None), on("cmp2")),
    ],
)
def test_a_call_for_a_server_that_has_left_is_refused(call, sent, now):
    assert why_stale(call, "cmp1", sent, now)


@pytest.mark.parametrize(
    ("call", "sent", "now"),
    [
        ("start_instance", on("cmp1", "powering-on"), on("cmp1", "powering-on")),
        ("build_and_run_instance", on(None), on(None)),
        ("rebuild_instance", on("cmp1", "rebuilding"), on("cmp1", "rebuilding")),
        ("rebuild_instance", on("cmp2", "rebuilding"), on("cmp2", "rebuilding")),
        ("confirm_resize", on("cmp2"), on("cmp2", deleted=True)),
        ("finish_resize", on("cmp2"), on("cmp1")),
        ("terminate_instance", on("cmp1"), on("cmp1", deleted=True)),
        ("terminate_instance", on("cmp1"), on(None)),
    ],
)
def test_moves_and_clean_ups_are_executed(call, sent, now):
    assert not why_stale(call, "cmp1", sent, now)
