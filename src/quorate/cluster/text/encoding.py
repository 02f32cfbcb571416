"""Decodes text files as people save them: UTF-8 or UTF-16, with or without a byte-order mark."""

import codecs

_MARKS = {
    codecs.BOM_UTF8: "utf-8-sig",
    codecs.BOM_UTF32_LE: "utf-32",  # begins like UTF-16's, so it comes first
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}
_SAMPLE = 64


def encoding_of(content: bytes) -> str:
    """The encoding by its byte-order mark. Without one, every second byte of ASCII text in UTF-16 is zero."""
    for mark, name in _MARKS.items():
        if content.startswith(mark):
            return name
    first, second = content[:_SAMPLE:2], content[1:_SAMPLE:2]
    if first and second and not any(second) and all(first):
        return "utf-16-le"
    if first and second and not any(first) and all(second):
        return "utf-16-be"
    return "utf-8"


def decode(content: bytes, errors: str = "strict") -> str:
    """The text without its byte-order mark. Raises UnicodeDecodeError, unless `errors` is `replace`."""
    return content.decode(encoding_of(content), errors)
