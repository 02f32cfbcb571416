"""The page of `quorate serve`, with the recorded answers of real nodes."""

import dataclasses
import threading
from datetime import UTC, datetime, timedelta
from pathlib import Path

import httpx
import pytest
from lxml import html
from tests.unit.drill.report.test_page_in_chromium import look as look
from tests.unit.live.test_reading import answers

from quorate import live
from quorate.cloud.health import Health
from quorate.monitoring import overview, server
from quorate.site import Site

SITE = Site.open(Path(__file__).parents[3] / "examples/lab.yaml")
MARKUP = "<img src=x onerror=alert(1)>"


@pytest.fixture
def found():
    state, now = live.interpret(answers("off"), SITE.design), datetime.now(UTC)
    health = Health(state, [*live.unmet(SITE.design, state), f"`{MARKUP}`"], [MARKUP], {MARKUP: "down"}, [])
    return overview.Overview(now, health, [(now, MARKUP)], [overview.Drill(now, MARKUP, "x" * 90, "kept", 1, 0)], {})


def test_markup_stays_text_and_only_the_page_is_served(found):
    with server.Server(SITE, "127.0.0.1", 0) as running:
        threading.Thread(target=running.serve_forever, daemon=True).start()
        with httpx.Client(base_url=f"http://127.0.0.1:{running.server_port}", trust_env=False) as client:
            assert "Reading the hosts" in client.get("/").text
            running.found = found
            page = html.fromstring(client.get("/").text)
            assert (page.text_content().count(MARKUP), page.findall(".//img")) == (5, [])
            assert "ctl2 unreachable" in page.text_content()
            assert client.get("/page.js").status_code == 200
            assert client.get("/server.py").status_code == 404
            assert client.post("/").status_code == 501
            assert client.get("/", headers={"Host": "other.example"}).status_code == 421
        running.shutdown()


def test_an_old_state_is_marked(found):
    assert "s old" not in server.page(SITE.design, found)
    assert "s old" in server.page(SITE.design, dataclasses.replace(found, time=found.time - timedelta(minutes=1)))


def test_nothing_overlaps_at_any_width(found, look, tmp_path):
    (tmp_path / "page.css").write_text(server._text("page.css"))
    assert {width: wrong for width, wrong in look(server.page(SITE.design, found)).items() if wrong} == {}
