"""The addresses of this host."""


def has_address(address: str) -> bool:
    """Whether it is one of this host. Binding proves nothing with `ip_nonlocal_bind`."""
    with open("/proc/net/fib_trie", encoding="ascii") as file:
        return f"|-- {address} /32 host LOCAL" in " ".join(file.read().split())
