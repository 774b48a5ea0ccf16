"""The kernel's FUSE protocol, version 7.31, as `linux/fuse.h` defines it."""

from __future__ import annotations

import contextlib
import errno
import functools
import itertools
import os
import struct
import threading
from collections.abc import Iterator
from typing import Any, Callable

from .attributes import Attributes
from .mapped import PAGE_BYTES
from .network import Call
from .threads import serve, unlocked

ROOT_NODE = 1
# As the offset of `invalidate`.
ONLY_ATTRIBUTES = -1
MAX_WRITE_BYTES = 1 << 20
_REQUEST, _REPLY = struct.Struct("IIQQ16x"), struct.Struct("IiQ")
_ATTRIBUTES = struct.Struct("3Q3q10I")
_INIT, _INTERRUPT, _FORGET, _BATCH_FORGET, _RETRIEVED = 26, 36, 2, 42, 41
_INVALIDATE_INODE, _STORE, _RETRIEVE = 2, 4, 5
# ASYNC_READ, POSIX_LOCKS, ATOMIC_O_TRUNC, BIG_WRITES, FLOCK_LOCKS, PARALLEL_DIROPS and MAX_PAGES.
_FEATURES = 1 << 0 | 1 << 1 | 1 << 3 | 1 << 5 | 1 << 10 | 1 << 18 | 1 << 22
_MAX_BACKGROUND = 64
# Programs size their buffers by it.
_BLOCK_BYTES = 1 << 16

# By opcode: the method that answers, the fields before the request's names or data, and the number of names.
_OPERATIONS = {
    code: (name, struct.Struct(fields), names)
    for code, (name, fields, names) in {
        1: ("lookup", "", 1),
        3: ("getattr", "", 0),
        4: ("setattr", "I4xQQ8xqq8xII4xI4xII", 0),
        5: ("readlink", "", 0),
        6: ("symlink", "", 2),
        8: ("mknod", "I12x", 1),
        9: ("mkdir", "I4x", 1),
        10: ("unlink", "", 1),
        11: ("rmdir", "", 1),
        12: ("rename", "Q", 2),
        13: ("link", "Q", 1),
        14: ("open", "I", 0),
        15: ("read", "QQI", 0),
        16: ("write", "QQ4xI8xI4x", -1),
        17: ("statfs", "", 0),
        18: ("release", "Q", 0),
        20: ("fsync", "Q", 0),
        25: ("flush", "Q8xQ", 0),
        27: ("opendir", "", 0),
        28: ("readdir", "QQI", 0),
        29: ("releasedir", "Q", 0),
        30: ("fsyncdir", "", 0),
        31: ("getlk", "QQQQI", 0),
        32: ("setlk", "QQQQI4xI", 0),
        33: ("setlkw", "QQQQI4xI", 0),
        34: ("access", "I", 0),
        35: ("create", "II8x", 1),
        43: ("fallocate", "QQQI", 0),
        45: ("rename2", "QI4x", 2),
    }.items()
}


class Kernel:
    """One mount. Each method of `operations` gets a node's number, the request's fields, and its names or data."""

    def __init__(self, device: int, user: int) -> None:
        self._device, self.user = device, user
        self.is_ready = threading.Event()
        # For each request that is being answered, whether its program has got a signal.
        self._interrupted: dict[int, bool] = {}
        self._answering = threading.local()
        self._retrievals: dict[int, Call[None]] = {}
        self._retrieval_numbers = itertools.count(1)

    def serve(self, operations: Any) -> None:
        methods = {code: (getattr(operations, name), *rest) for code, (name, *rest) in _OPERATIONS.items()}

        def read() -> Iterator[Callable[[], None]]:
            buffer = memoryview(bytearray(MAX_WRITE_BYTES + PAGE_BYTES))
            while True:
                # The kernel may have given up the request.
                with contextlib.suppress(FileNotFoundError):
                    message = buffer[: os.readv(self._device, [buffer])]
                    yield functools.partial(self._answer, methods, operations.forget, message)

        serve(read)

    def is_interrupted(self) -> bool:
        """Whether the program of this thread's request has got a signal."""
        return self._interrupted[self._answering.request]

    def invalidate(self, node: int, offset: int) -> None:
        """Writes the mapped pages of a file back, and drops its attributes and its content from `offset` on."""
        with unlocked():
            self._send(_INVALIDATE_INODE, 0, struct.pack("Qqq", node, offset, 0))

    def store(self, node: int, offset: int, data: bytes) -> None:
        """Puts data into a file's cache."""
        with unlocked():
            self._send(_STORE, 0, struct.pack("QQI4x", node, offset, len(data)) + data)

    def catch_up(self, node: int) -> None:
        """Returns once all requests so far have been read. The kernel queues its answer to an empty retrieval behind them."""
        number = next(self._retrieval_numbers)
        if self._send(_RETRIEVE, 0, struct.pack("QQ16x", number, node)):
            self._retrievals.setdefault(number, Call()).wait()

    def encode_attributes(self, inode: int, attributes: Attributes) -> bytes:
        _, _, mode, size, blocks, links, atime_ns, mtime_ns, ctime_ns, _ = attributes
        seconds, nanoseconds = zip(*[divmod(time, 10**9) for time in (atime_ns, mtime_ns, ctime_ns)])
        owner = self.user, self.user
        return _ATTRIBUTES.pack(inode, size, blocks, *seconds, *nanoseconds, mode, links, *owner, 0, _BLOCK_BYTES, 0)

    def _answer(self, methods: dict[int, Any], forget: Callable[[int, int], None], message: memoryview) -> None:
        _, code, request, node = _REQUEST.unpack_from(message)
        body = message[_REQUEST.size :]
        if code in methods:
            self._call(request, node, body, *methods[code])
        elif code == _FORGET:
            forget(node, *struct.unpack("Q", body))
        elif code == _BATCH_FORGET:
            for node, lookups in struct.iter_unpack("QQ", body[8:]):
                forget(node, lookups)
        elif code == _INTERRUPT:
            [interrupted] = struct.unpack("Q", body)
            if interrupted in self._interrupted:
                self._interrupted[interrupted] = True
        elif code == _RETRIEVED:
            self._retrievals.pop(request).finish(0)
        elif code == _INIT:
            limits = _MAX_BACKGROUND, _MAX_BACKGROUND, MAX_WRITE_BYTES, 1, MAX_WRITE_BYTES // PAGE_BYTES
            self._send(0, request, struct.pack("4I2H2IH34x", 7, 31, 1 << 30, _FEATURES, *limits))
            self.is_ready.set()
        else:
            self._send(-errno.ENOSYS, request)

    def _call(self, request: int, node: int, body: memoryview, method: Any, fields: struct.Struct, names: int) -> None:
        args: list[Any] = [*fields.unpack_from(body)]
        if names < 0:
            args.append(body[fields.size :])
        elif names:
            args += os.fsdecode(bytes(body[fields.size :])).split("\0")[:names]
        self._answering.request = request
        self._interrupted[request] = False
        try:
            self._send(0, request, method(node, *args) or b"")
        except OSError as error:
            self._send(-(error.errno or errno.EIO), request)
        del self._interrupted[request]

    def _send(self, status: int, request: int, body: bytes = b"") -> bool:
        """Returns False if the kernel has given up the request, or forgotten the node."""
        with contextlib.suppress(FileNotFoundError):
            os.writev(self._device, [_REPLY.pack(_REPLY.size + len(body), status, request), body])
            return True
        return False


def encode_listing(entries: list[tuple[str, int, int]]) -> list[bytes]:
    """The records of a directory's entries. Each has the position of the next."""
    records = []
    for position, (name, inode, kind) in enumerate(entries, 1):
        encoded = os.fsencode(name)
        records.append(struct.pack("QQII", inode, position, len(encoded), kind >> 12) + encoded + bytes(-len(encoded) % 8))
    return records
