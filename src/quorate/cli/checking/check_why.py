"""`quorate check --why`: explains where a resource runs, or why it is stopped, as text or JSON."""

import json
from collections.abc import Iterable
from typing import Any

from quorate.errors import InputError
from quorate.proof.evidence import Evidence
from quorate.proof.evidence.pacemaker import FOREVER, score_text
from quorate.proof.scheduler.scores import has_recorded_state
from quorate.proof.scheduler.why import Answer, Place, Reason, explain


def why(evidence: Evidence, resource: str, node: str | None, form: str) -> str:
    """The explanation as `text` or `json`. Raises InputError, Unpredictable."""
    if form not in ("text", "json"):
        raise InputError("only a complete check has this output", where=f"--output {form}", todo="Use `--output json`.")
    answers = explain(evidence, resource, node)
    recorded = evidence.pacemaker is not None and has_recorded_state(evidence.pacemaker)
    if form == "json":
        found = {"resource": resource, "recorded": recorded, "answers": [_data(each) for each in answers]}
        return json.dumps(found, indent=2)
    state = "as recorded" if recorded else "for a cluster without failures, as no state is recorded"
    return "\n\n".join([f"Resources and scores {state}, from Pacemaker's scheduler:", *map(_text, answers)])


def _text(answer: Answer) -> str:
    where = ", ".join(f"{node} (promoted)" if node in answer.promoted else node for node in answer.on)
    lines = [f"{answer.resource} runs on {where}." if where else f"{answer.resource} is stopped."]
    lines += _sentences(answer.reasons, "  ")
    lines += [f"  Pacemaker's next action: {each}." for each in answer.planned]
    places = [each for each in answer.places if each.score is not None or each.node in answer.on] or answer.places
    common = [each for each in places[0].reasons if all(each in place.reasons for place in places)]
    if len(places) > 1 and common:
        lines += ["  All nodes:", *_sentences(common, "    ")]
    alike: dict[tuple[str, ...], list[str]] = {}  # the nodes with the same explanation
    for place in places:
        own = [each for each in place.reasons if len(places) == 1 or each not in common]
        alike.setdefault((_verdict(place, answer), *_sentences(own, "    ")), []).append(place.node)
    for (verdict, *reasons), nodes in alike.items():
        lines += [f"  {', '.join(nodes)}: {verdict}", *reasons]
    return "\n".join(lines)


def _verdict(place: Place, answer: Answer) -> str:
    runs = place.node in answer.on
    if place.score is None:
        return "it runs here." if runs else "the scheduler doesn't consider this node."
    worth = f"score {score_text(place.score)}"
    if place.score == -FOREVER:
        unknown = "" if place.reasons or answer.reasons else " Resources that must run with it may forbid this node."
        verdict = "it runs here, but must leave" if runs else "it can't run here"
        return f"{verdict} ({worth}).{unknown}"
    return f"it {'runs' if runs else 'could run'} here ({worth})."


def _sentences(reasons: Iterable[Reason], indent: str) -> list[str]:
    return [
        f"{indent}{each.text[0].upper()}{each.text[1:]}.{f' To change it: `{each.todo}`.' if each.todo else ''}"
        for each in reasons
    ]


def _data(answer: Answer) -> dict[str, Any]:
    return {
        "resource": answer.resource,
        "on": answer.on,
        "promoted": answer.promoted,
        "planned": answer.planned,
        "reasons": [_reason(each) for each in answer.reasons],
        "nodes": [
            {
                "node": each.node,
                "score": None if each.score is None else score_text(each.score),
                "can_run": each.score is not None and each.score > -FOREVER,
                "reasons": [_reason(reason) for reason in each.reasons],
            }
            for each in answer.places
        ],
    }


def _reason(reason: Reason) -> dict[str, str]:
    return {"code": reason.code, "text": reason.text, "todo": reason.todo}
