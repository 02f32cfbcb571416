"""The network interfaces that share a port or an adapter."""

from quorate.cluster.interfaces import adapter, port
from quorate.cluster.model import Host


def ports(node: Host) -> dict[str, str]:
    """The port of each VLAN, alias or virtual function, if another interface uses it too."""
    used = _ports(node)
    return {nic: own for nic, own in used.items() if own != nic and list(used.values()).count(own) > 1}


def of(node: Host) -> dict[str, str]:
    """The adapter of each interface, if another port is on it too: as declared, or else derived from the names."""
    used = _ports(node)
    declared = {port(nic): card for card, nics in node.cards.items() for nic in nics}
    called = {adapter(own): card for own, card in declared.items() if adapter(own)}
    cards = {own: declared.get(own) or called.get(adapter(own), adapter(own)) for own in used.values()}
    return {
        nic: f"{card}-adapter" if card in cards else card  # `ens1` is also the port beside `ens1d1`
        for nic, own in used.items()
        if (card := cards[own]) and list(cards.values()).count(card) > 1
    }


def _ports(node: Host) -> dict[str, str]:
    return {nic: port(nic) for link in node.links.values() for nic in link.nics}
