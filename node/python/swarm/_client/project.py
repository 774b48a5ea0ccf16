"""Tells the user's own modules from those of Python and of installed packages."""

from __future__ import annotations

import functools
import os
import sys
import types
from typing import Any

_SWARM = ("swarm", "_swarm_call", "cloudpickle")
_STANDARD = os.path.join(os.path.dirname(os.__file__), "")
_PACKAGES = {"site-packages", "dist-packages"}


def is_own(module: Any) -> bool:
    # Lazy modules import themselves when an attribute is read.
    variables = object.__getattribute__(module, "__dict__") if issubclass(type(module), types.ModuleType) else {}
    name = variables.get("__name__", "")
    return name == "__main__" or is_own_file(name, variables.get("__file__"))


def is_own_file(name: str, file: Any) -> bool:
    """Whether the module `name`, which is loaded from this file, belongs to the user."""
    return isinstance(file, str) and file.endswith(".py") and _is_own_path(name, os.path.abspath(file))


@functools.lru_cache(maxsize=None)  # noqa: UP033, since images may have Python 3.8
def _is_own_path(name: str, path: str) -> bool:
    parts = path.split(os.sep)
    if name.partition(".")[0] in _SWARM or path.startswith(_STANDARD) or _PACKAGES.intersection(parts):
        return False
    depth = name.count(".") + 1 + (parts[-1] == "__init__.py")
    return "/".join(parts[-depth:]) not in _installed_in(os.sep.join(parts[:-depth]))


@functools.lru_cache(maxsize=None)  # noqa: UP033, since images may have Python 3.8
def _installed_in(folder: str) -> set[str]:
    """The files that `pip install --target` has put into a folder."""
    try:
        packages = [name for name in os.listdir(folder) if name.endswith(".dist-info")]
    except OSError:
        return set()
    files: set[str] = set()
    for package in packages:
        try:
            with open(os.path.join(folder, package, "RECORD"), encoding="utf-8", errors="replace") as record:
                files.update(line.partition(",")[0] for line in record)
        except OSError:
            continue
    return files


def own_modules() -> dict[str, types.ModuleType]:
    """Those that are imported, by name, without the script itself."""
    main = sys.modules.get("__main__")
    modules = list(sys.modules.items())
    return {name: each for name, each in modules if each is not main and is_own(each) and each.__name__ == name}


def is_inside(path: str, folder: str) -> bool:
    """Whether a path belongs to the project, and not to an environment that lies in its folder."""
    path = os.path.abspath(path)
    if _PACKAGES.intersection(path.split(os.sep)) or os.path.join(path, "").startswith(_STANDARD):
        return False
    return path == folder or path.startswith(os.path.join(folder, ""))


def search_path(folder: str) -> list[str]:
    """Where Python finds modules in the working directory."""
    return [path for path in map(os.path.abspath, sys.path) if is_inside(path, folder) and os.path.isdir(path)]


def files_named(names: set[str], folder: str) -> set[str]:
    """The modules in the working directory whose dotted names are made of these."""
    files = set()
    packages = list({folder, *search_path(folder)}) if os.path.isdir(folder) else []
    for package in packages:
        for entry in os.listdir(package):
            path = os.path.join(package, entry)
            if entry == "__init__.py" or (entry.endswith(".py") and entry[:-3] in names):
                files.add(path)
            elif entry in names and os.path.isdir(path) and not os.path.islink(path) and os.access(path, os.R_OK):
                packages.append(path)
    return files
