"""The section `canary`."""

from pathlib import Path

import pytest

from quorate.cluster.loading import load
from quorate.cluster.text import writing
from quorate.cluster.twins.twin import twin
from quorate.design import work_out
from quorate.errors import InputError

CLOUD = (Path(__file__).parents[3] / "examples/cloud-ceph.yaml").read_bytes()
TEXT = CLOUD + b'canary: {image: "Debian 13 & more", flavor: m1.tiny, network: internet}\n'


def test_it_is_an_ordinary_member_and_a_twin_has_none():
    cluster = load(TEXT, "f")
    (account,) = {*work_out(cluster).accounts} - {*work_out(load(CLOUD, "f")).accounts}
    assert (account.project, account.roles) == ("quorate-canary", ("member",))
    assert load(writing.write(cluster, {}).encode(), "f") == cluster
    assert not load(twin(TEXT, "f").text.encode(), "f").canary


@pytest.mark.parametrize(
    ("old", "new", "error"),
    [
        (b"flavor: m1.tiny, ", b"", "`flavor` is missing"),
        (b"internet}", b"internet, every: 5s}", "1min to 1d"),
        (b"block-storage: {backup: ceph}", b"", "needs the service `block-storage`"),
    ],
)
def test_mistakes(old, new, error):
    with pytest.raises(InputError, match=error):
        load(TEXT.replace(old, new), "f")
