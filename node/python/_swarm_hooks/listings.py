"""Gives `os.listdir` and `os.scandir`, and so `glob`, `os.walk` and `pathlib`, one order on all providers."""

import os
import sys

from _swarm_files.listing import position

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from typing import Any


class Replacement:
    """Stands in for a function of `os`. Unlike a function, it does not become a method in the classes of `pathlib`."""

    def __init__(self, name: str, function: "Callable[[Any], Any]") -> None:
        self.__name__ = self.__qualname__ = name
        self.__module__, self.__doc__ = "os", getattr(os, name).__doc__
        self._function = function

    def __call__(self, path: "Any" = None) -> "Any":
        return self._function(path)

    def __reduce__(self) -> str:
        return self.__name__


def replace(name: str, function: "Callable[[Any], Any]") -> None:
    original, replacement = getattr(os, name), Replacement(name, function)
    setattr(os, name, replacement)
    # `shutil.rmtree` asks for this.
    os.supports_fd.add(replacement)
    # Another package's `.pth` file may have imported these already.
    for module, holder in ("pathlib", "_NormalAccessor"), ("glob", "_StringGlobber"), ("glob", "_Globber"):
        cls = getattr(sys.modules.get(module), holder, None)
        if getattr(cls, name, None) is original:
            setattr(cls, name, replacement)


class _Entries:
    def __init__(self, entries: "Iterable[os.DirEntry[Any]]") -> None:
        self._rest = iter(entries)

    def __iter__(self) -> "_Entries":
        return self

    def __next__(self) -> "os.DirEntry[Any]":
        return next(self._rest)

    def __enter__(self) -> "_Entries":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._rest = iter(())


def _listdir(path: "Any", listdir: "Any" = os.listdir) -> "list[Any]":
    return sorted(listdir(path), key=position)


def _scandir(path: "Any", scandir: "Any" = os.scandir) -> _Entries:
    with scandir(path) as entries:
        return _Entries(sorted(entries, key=lambda entry: position(entry.name)))


replace("listdir", _listdir)
replace("scandir", _scandir)
