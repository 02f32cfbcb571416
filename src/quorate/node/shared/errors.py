"""The failure of a program."""


class Failed(Exception):
    """The text is the reason, for the operator."""
