"""The requests that the metadata agent accepts."""

import io

import pytest

from quorate.node.patches.launchers.metadata_agent import LARGEST, read_request


def post(body, length=None):
    return f"POST /password HTTP/1.1\r\ncontent-length: {length or len(body)}\r\n\r\n{body}".encode()


@pytest.mark.parametrize("sent", [b"GET / HTTP/1.0\r\n\r\n", post("x"), post("x" * (LARGEST // 2))], ids=len)
def test_a_valid_request_is_passed_on(sent):
    assert read_request(io.BytesIO(sent + b"next")) == sent


@pytest.mark.parametrize(
    "sent", [b"", post("")[:-2], post("x", 2), post("x", -1), post("x", "one"), post("x" * LARGEST)], ids=len
)
def test_others_are_refused(sent):
    assert read_request(io.BytesIO(sent)) is None
