"""Adapts `pyarrow.fs` on a member other than the lead."""

from __future__ import annotations

import copyreg
import functools
import os
import sys
from collections.abc import Callable
from typing import Any

from pyarrow import fs

from _swarm_files.aliases import is_within
from _swarm_lead import ATTRIBUTE, reduce_as_lead
from _swarm_lead.client import Client
from _swarm_lead.filesystem import LeadHandler
from _swarm_lead.own_files import warn_once

_LIBRARIES = ("ray.air.", "ray.data.", "ray.rllib.", "ray.train.", "ray.tune.")
# A task mixes these with `open`, so they use the lead only to load what it alone has.
_CHECKPOINTS = ("ray.rllib.", "ray.train._checkpoint")


def install(address: str) -> None:
    client = Client(address)
    handler = LeadHandler(client)
    lead = fs.PyFileSystem(handler)
    setattr(fs, ATTRIBUTE, lead)

    def reduce(files: Any) -> Any:
        return reduce_as_lead(files, fs.LocalFileSystem()) if files.handler is handler else files.__reduce__()

    copyreg.pickle(fs.PyFileSystem, reduce)
    fs.copy_files = _with_write_errors(fs.copy_files, client, handler)
    fs._resolve_filesystem_and_path = _resolving_to(lead, fs._resolve_filesystem_and_path)
    fs.FileSystem = _with_from_uri(fs.FileSystem, _resolving_to(lead, fs.FileSystem.from_uri))


def adapt_checkpoint(checkpoint: Any) -> None:
    """Programs pass the path of an earlier checkpoint to their trials."""
    original = checkpoint.from_directory.__func__

    @functools.wraps(original)
    def from_directory(cls: Any, path: Any) -> Any:
        return cls(path, filesystem=getattr(fs, ATTRIBUTE)) if _is_only_on_lead(path) else original(cls, path)

    checkpoint.from_directory = classmethod(from_directory)


def _is_only_on_lead(path: str) -> bool:
    handler = getattr(fs, ATTRIBUTE).handler
    # Without a mount namespace, this member may see that the lead's root exists, but cannot read there.
    return not os.path.exists(handler.on_member(path)) and handler.is_on_lead(path)


def _with_write_errors(copy_files: Callable[..., None], client: Client, handler: LeadHandler) -> Callable[..., None]:
    """Ray saves checkpoints with `copy_files`, which ignores errors at the close of a file."""

    @functools.wraps(copy_files)
    def copy(source: Any, destination: Any, *args: Any, **options: Any) -> None:
        earlier = dict(client.failed_writes)
        copy_files(source, destination, *args, **options)
        for path, error in list(client.failed_writes.items()):
            if error is not earlier.get(path) and is_within(path, handler.on_lead(os.fspath(destination))):
                raise error

    return copy


def _resolving_to(lead: Any, resolve: Callable[..., tuple[Any, str]]) -> Callable[..., tuple[Any, str]]:
    """A task that starts a trainer or reads a dataset has only a path, and Ray asks pyarrow for its file system.

    Other callers keep this member's, since they expect `open` to find what they wrote.
    """

    def resolve_for_caller(*args: Any, **options: Any) -> tuple[Any, str]:
        files, path = resolve(*args, **options)
        caller = sys._getframe(1).f_globals.get("__name__", "")
        if not caller.startswith(_LIBRARIES) or not (files is lead or isinstance(files, fs.LocalFileSystem)):
            return files, path
        if caller.startswith(_CHECKPOINTS) and not _is_only_on_lead(path):
            return files, path
        own = lead.handler.on_member(path)
        if os.path.isdir(own) and not os.listdir(own) and not lead.handler.writes_locally(path):
            warn_once("empty", f"Ray writes {path} on the lead, so it stays empty on this provider. See --shared.")
            lead.create_dir(path)
        return lead, lead.handler.on_lead(path) if os.path.isabs(path) else path

    return resolve_for_caller


def _with_from_uri(original: type, from_uri: Callable[..., tuple[Any, str]]) -> type:
    """A class that stands for `FileSystem`, whose methods cannot be replaced."""

    class Alias(type):
        def __instancecheck__(cls, value: object) -> bool:
            return issubclass(type(value), cls)

        def __subclasscheck__(cls, other: type) -> bool:
            return issubclass(other, original) if cls is alias else super().__subclasscheck__(other)

    alias = Alias("FileSystem", (original,), {"__module__": "pyarrow.fs", "from_uri": staticmethod(from_uri)})
    return alias
