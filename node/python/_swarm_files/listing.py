"""The order in which a job's programs list a directory. A disk's own order differs between providers."""

import os
from binascii import crc32


def position(name: "str | bytes") -> "tuple[int, bytes]":
    """By a hash, as on ext4 and APFS. Programs that split a listing count on that: by name, all cats would precede all dogs."""
    encoded = os.fsencode(name)
    return crc32(encoded), encoded
