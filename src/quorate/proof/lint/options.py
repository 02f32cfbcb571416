"""Options: the cluster software must know each one, and accept its value."""

import difflib
from collections.abc import Iterable, Iterator

from quorate.proof.evidence import Corosync, Drbd, Evidence, Pacemaker, Spot
from quorate.proof.evidence.corosync_options import KNOWN, is_known, refused
from quorate.proof.evidence.corosync_syntax import SECTIONS
from quorate.proof.evidence.pacemaker import Pair, Pairs
from quorate.proof.evidence.pacemaker_options import FENCING, META, OPERATION, OPERATION_NAMES, PROPERTIES, replacement
from quorate.proof.evidence.pacemaker_options import refused as refused_by_pacemaker
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, on_corosync, on_drbd, on_pacemaker

SIMILAR = 0.85
"""The least similarity at which an unknown option counts as misspelt. Other tools store options of their own."""


def probable(name: str, known: Iterable[str], least: float = SIMILAR) -> str:
    """The known option that is probably meant. Empty if none is similar."""
    plain = {each.replace("_", "-"): each for each in known}
    found = difflib.get_close_matches(name.lower().replace("_", "-"), plain, 1, least)
    return plain[found[0]] if found else ""


def _misspelt(pacemaker: Pacemaker, pairs: Pairs, known: frozenset[str], holder: str = "") -> Iterator[Hit]:
    for name, pair in pairs.items():
        if known is not FENCING and (other := replacement(name, pacemaker.release)) is not None:
            hint = f"; it has `{other}`" if other else ""
            todo = f"Write `{other}`." if other else "Delete the option."
            yield Hit(pair.spot, f"{_version(pacemaker)} has no option `{name}`{hint}", todo)
            continue
        old = name.replace("_", "-") in PROPERTIES & known  # early releases wrote properties so
        if name not in known and not old and (meant := probable(name, known)):
            of = f" of {holder}" if holder else ""
            yield Hit(pair.spot, f"`{name}`{of} isn't an option; probably `{meant}` is meant", f"Write `{meant}`.")


@on_pacemaker("option-misspelt", WARNING)
def options_are_spelt_correctly(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Pacemaker knows all options, as they are spelt.

    Pacemaker ignores an option that it doesn't know, without a message. The default then applies. Some options only
    exist in older or newer releases.

    Fix: Correct the name of the option.
    """
    yield from _misspelt(pacemaker, pacemaker.properties, PROPERTIES)
    yield from _misspelt(pacemaker, pacemaker.defaults, META)
    for each in pacemaker.resources:
        yield from _misspelt(pacemaker, each.meta, META, each.id)
    yield from _misspelt(pacemaker, pacemaker.operation_defaults, OPERATION, "op_defaults")
    for primitive in pacemaker.primitives.values():
        for one in primitive.operations:
            options = {name: Pair(text, one.spot) for name, text in one.options.items()}
            yield from _misspelt(pacemaker, options, OPERATION, f"the {one.name} of {primitive.id}")
            if one.name not in OPERATION_NAMES and (meant := probable(one.name, OPERATION_NAMES)):
                what = f"`{one.name}` of {primitive.id} isn't an operation; probably `{meant}` is meant"
                yield Hit(one.spot, what, f"Write `{meant}`.")
        if primitive.is_fencing:
            own = {name: pair for name, pair in primitive.parameters.items() if name.startswith("pcmk")}
            yield from _misspelt(pacemaker, own, FENCING, primitive.id)


@on_pacemaker("pacemaker-value-refused", ERROR)
def pacemaker_accepts_its_values(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Pacemaker accepts the values of all its options.

    Pacemaker only logs such a value. The default then applies, or false if the option is true or false. With
    `is-managed=ture`, for example, Pacemaker never recovers the resource.

    Fix: Write one of the accepted values. `crm_verify --live-check -V` shows what Pacemaker says about them.
    """
    for where, option, text, holder in _pacemaker_values(pacemaker):
        if expected := refused_by_pacemaker(option, text, pacemaker.release):
            name, of = option.removesuffix(" of stop"), f" of {holder}" if holder else ""
            version = "" if refused_by_pacemaker(option, text) else f" in {_version(pacemaker)}"
            yield Hit(where, f"`{name}={text[:40]}`{of} must be {expected}{version}")


def _pacemaker_values(pacemaker: Pacemaker) -> Iterator[tuple[Spot, str, str, str]]:
    """Each value with its place, its option and what it belongs to."""
    groups = [(pacemaker.properties, ""), (pacemaker.defaults, "rsc_defaults")]
    groups += [(pacemaker.operation_defaults, "op_defaults")]
    groups += [(resource.meta, resource.id) for resource in pacemaker.resources]
    for node, each in pacemaker.nodes.items():
        states = {name: pair for name, pair in each.attributes.items() if name in ("standby", "maintenance")}
        groups.append((states, node))
    for primitive in pacemaker.primitives.values():
        if primitive.is_fencing:
            own = {name: pair for name, pair in primitive.parameters.items() if name.startswith("pcmk")}
            groups.append((own, primitive.id))
        for operation in primitive.operations:
            for name, text in operation.options.items():
                option = "on-fail of stop" if (operation.name, name) == ("stop", "on-fail") else name
                yield operation.spot, option, text, f"the {operation.name} of {primitive.id}"
    for pairs, holder in groups:
        for name, pair in pairs.items():
            if holder or replacement(name, pacemaker.release) is None:
                yield pair.spot, name if holder else name.replace("_", "-"), pair.value, holder


def _version(pacemaker: Pacemaker) -> str:
    return f"Pacemaker {'.'.join(str(each) for each in pacemaker.release)}"


@on_corosync("corosync-option-unknown", WARNING)
def corosync_knows_its_options(conf: Corosync, _: Evidence) -> Found:
    """corosync.conf only has sections and options that Corosync knows.

    Corosync ignores a section or option that it doesn't know, without a message. The default then applies.

    Fix: Correct the name, or delete it. corosync.conf(5) and votequorum(5) list all of them.
    """
    for section in conf.root.within():
        if section.name not in SECTIONS:
            meant = probable(section.name, SECTIONS, 0.7)
            hint = f"; probably `{meant}` is meant" if meant else ""
            where = Spot(conf.source, section.line, section.name)
            yield Hit(where, f"`{section.name[:40]}` isn't a section{hint}", f"Write `{meant}`." if meant else "")
        for key in section.keys:
            if not is_known(section.name, key):
                meant = probable(key, KNOWN[section.name], 0.7)
                hint = f"; probably `{meant}` is meant" if meant else ""
                what = f"`{key}` isn't an option of `{section.name}`{hint}"
                yield Hit(conf.at(section, key), what, f"Write `{meant}`." if meant else "")


@on_corosync("corosync-value-refused", ERROR)
def corosync_accepts_its_values(conf: Corosync, _: Evidence) -> Found:
    """Corosync accepts all values in corosync.conf.

    Corosync doesn't start with such a value. A running Corosync continues with the old configuration until its next
    start. A comment needs a line of its own: after a value it is a part of the value.

    Fix: Correct the value, then test the file with `corosync -t`.
    """
    for section in conf.root.within():
        for key, (text, _line) in section.keys.items():
            if expected := refused(section.name, key, text):
                yield Hit(conf.at(section, key), f"`{key}: {text[:40]}` must be {expected}")


@on_corosync("corosync-line-refused", ERROR)
def corosync_can_parse_its_file(conf: Corosync, _: Evidence) -> Found:
    """Corosync can parse corosync.conf.

    Corosync doesn't start with such a line. A running Corosync continues with the old configuration until its next
    start.

    Fix: Correct the line, then test the file with `corosync -t`.
    """
    for each in conf.refused:
        if not (each.is_ignored_by_2 and conf.is_version_2):
            yield Hit(Spot(conf.source, each.line), each.what)


@on_drbd("drbd-refused", ERROR)
def drbdadm_accepts_its_files(drbd: Drbd, _: Evidence) -> Found:
    """DRBD's configuration is accepted by drbdadm.

    If one file has such a mistake, drbdadm refuses them all. Running resources continue, but none can be started,
    for example after a restart of the node.

    Fix: Correct the line, then test the files with `drbdadm dump all`.
    """
    for each in drbd.refused:
        yield Hit(each.where, each.what, each.todo)
