"""Makes Ray's libraries use the lead's files on every member.

Ray Data, Train and Tune send their workers a pickled `pyarrow.fs.LocalFileSystem`. On other members, the lead's is
unpickled as a file system that forwards its calls to the lead.
"""

from __future__ import annotations

import copyreg
import importlib
import os
from typing import Any

from _swarm_root import ROOT

# Written by Ray's launcher: the address of the lead's server, or nothing on the lead. Absent if members keep their files.
ADDRESS_FILE = f"{ROOT}/ray/.lead-files"
# Other members have the lead's file system in this attribute of `pyarrow.fs`. Stored experiments contain the name.
ATTRIBUTE = "swarm_lead_filesystem"


def install(fs: Any) -> None:
    """The import hook for `pyarrow.fs`."""
    address = _address()
    if address:
        from _swarm_lead import member

        member.install(address)
    else:
        # Decided at each call, since the program may start before Ray.
        copyreg.pickle(fs.LocalFileSystem, lambda local: local.__reduce__() if _address() != "" else reduce_as_lead(local, local))


def install_train(train: Any) -> None:
    """The import hook for `ray.train`."""
    if _address():
        from _swarm_lead import member

        member.adapt_checkpoint(train.Checkpoint)


def reduce_as_lead(files: Any, local: Any) -> Any:
    """Pickles `files` as `getattr(pyarrow.fs, ATTRIBUTE, local)`, which names neither Swarm's modules nor an address.

    So a stored experiment also loads in a later attempt, and on the user's machine.
    """
    module = _Call(importlib.import_module, ("pyarrow.fs",))
    # For `copy.copy`, which passes the arguments as they are.
    setattr(module, ATTRIBUTE, files)
    return getattr, (module, ATTRIBUTE, _Call(*local.__reduce__()))


class _Call:
    """Is unpickled as the result of a call."""

    def __init__(self, function: Any, args: tuple[Any, ...]) -> None:
        self._call = function, args

    def __reduce__(self) -> tuple[Any, ...]:
        return self._call


def _address() -> str | None:
    if not os.path.exists(ADDRESS_FILE):
        return None
    with open(ADDRESS_FILE) as file:
        return file.read()
