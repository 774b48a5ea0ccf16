"""Packs a function with its arguments, so that `_swarm_call` runs it in a job."""

from __future__ import annotations

import ast
import base64
import functools
import glob
import io
import os
import pathlib
import shutil
import sys
import types
import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import _swarm_call
from _swarm_call import fingerprints, library, pickling
from _swarm_call.library import cloudpickle
from swarm._client import changes, notices, project, sources

# Linux lets a variable have 128 KiB. What is larger travels as a file.
_MAX_VARIABLE = 100_000
# A larger call hardly ever fits, and compressing it would take longer than sending it.
_MAX_COMPRESSED = 10 * _MAX_VARIABLE
_MAX_DEPTH = 10


class Packed:
    """A function that can travel."""

    def __init__(self, what: Any, folder: str, items: Items | None = None, is_checked: bool = False) -> None:
        """`what` is a function with its arguments, or the function of a map over `items`. `folder` is the working directory."""
        call = _call(what, folder, () if items is None else items.names)
        self.needs_same_python = call.needs_same_python or (items is not None and items.needs_same_python)
        computed = call.computed()
        # These stay here, since a short secret can be guessed from its fingerprint.
        self.computed = {".".join(path): fingerprints.portable(value, folder) for path, value in computed.items()}
        self._names, self._functions, self._notices = call.names, call.functions, call.notices
        if items is not None:
            self._notices += call.copied(items.given)
        named = call.paths if items is None or items.files else call.paths | items.paths
        self.names_data = any(path.startswith("/data/") for path in named | call.literals)
        self.outside = sorted(path for path in named if _is_outside(path, folder))
        paths = [os.path.relpath(path, folder) for path in project.search_path(folder)]
        given: dict[str, Any] = {"paths": paths, "pieces": items is not None, "files": items and items.files}
        given["is_checked"] = is_checked
        given["has_views"] = call.has_views
        # The function follows as it is, since nesting its pickle would copy the arguments on both sides.
        self._parts = pickling.dumps({**given, "compared": list(computed), "watched": list(call.used())})[0], call.data

    def notices(self, env: Mapping[str, Any]) -> list[str]:
        """How a job with the variables `env` will differ from a local call."""
        return [*self._notices, *notices.before(self._names, self._functions, env)]

    def write(self, folder: str) -> dict[str, str]:
        """Writes to an empty folder what has to travel with the project, and returns the variables that the job needs."""
        own = os.path.join(folder, "_swarm_call")
        os.mkdir(own)
        for path in glob.glob(os.path.join(glob.escape(os.path.dirname(_swarm_call.__file__)), "*.py")):
            shutil.copyfile(path, os.path.join(own, os.path.basename(path)))
        # Both sides need the same version. This one file is all of it, and begins with its licence.
        shutil.copyfile(cloudpickle.__file__, os.path.join(own, library.UPLOADED))
        if sum(map(len, self._parts)) <= _MAX_COMPRESSED:
            text = base64.b64encode(zlib.compress(b"".join(self._parts))).decode()
            # As long as only a variable changes, providers have the files already.
            if len(text) <= _MAX_VARIABLE:
                return {"SWARM_CALL": text}
        with open(os.path.join(own, _swarm_call.LARGE), "wb") as file:
            file.writelines(self._parts)
        return {}


class Items:
    """The items of a map, each pickled by itself. If all are files, these travel instead."""

    def __init__(self, items: Iterable[Any], folder: str) -> None:
        self.given: list[Any] = []
        self.pickles: list[bytes] = []
        self.needs_same_python = False
        # Of the modules and attributes that they use.
        self.names: set[str] = set()
        # What may be a path on this machine.
        self.paths: set[str] = set()
        imported = 0
        # Each is pickled before the next is taken: a generator may yield one object again and again, changed in between.
        for number, item in enumerate(items, 1):
            # It may import modules too.
            if imported != len(sys.modules):
                imported, modules, outside = len(sys.modules), project.own_modules(), _modules_outside(folder)
            file = io.BytesIO()
            with pickling.by_value(outside):
                pickler = pickling.Pickler(file, folder, modules=modules)
                try:
                    pickler.dump(item)
                except Exception as error:
                    raise TypeError(_advice(f"item {number}", item, error)) from error
            self.given.append(item)
            self.pickles.append(file.getvalue())
            self.needs_same_python |= pickler.needs_same_python
            self.paths |= pickler.paths | ({item} if type(item) is str else set())
            self.names |= pickler.touched | sources.names_in(pickler.codes)
        are_files = all(isinstance(item, pathlib.Path) and item.is_file() for item in self.given)
        self.files = [str(item) for item in self.given] if are_files else []


def _is_outside(text: str, folder: str) -> bool:
    """Whether a text is the path of a file or a folder here that is not in the working directory."""
    if not text.startswith(("/", "../")) or not text.strip("/."):
        return False
    path = os.path.normpath(os.path.join(folder, text))
    return not f"{path}/".startswith(os.path.join(folder, "")) and (os.path.isdir(path) or os.path.isfile(path))


def pickled(value: Any, folder: str) -> tuple[bytes, bool]:
    """Like `pickling.dumps`, with the state of the project's modules."""
    call = _call(value, folder, ())
    return call.data, call.needs_same_python


def _call(value: Any, folder: str, also: Iterable[str]) -> changes.Call:
    """Raises an error that names what cannot travel."""
    try:
        with pickling.by_value(_modules_outside(folder)):
            return changes.Call(value, folder, also)
    except Exception as error:
        if isinstance(value, tuple) and len(value) == 3 and callable(value[0]):
            function, args, kwargs = value
            parts = [*_parts_of(function), *((f"argument {at + 1}", each) for at, each in enumerate(args))]
            parts += [(f"argument `{name}`", each) for name, each in kwargs.items()]
        else:
            parts = list(_parts_of(value))
        for name, each in parts:
            if not _can_travel(each):
                raise TypeError(_advice(name, each, error)) from error
        raise


def _can_travel(value: Any) -> bool:
    try:
        pickling.dumps(value)
    except Exception:
        return False
    return True


def _parts_of(function: Any) -> Iterator[tuple[str, Any]]:
    """What a function takes along from where it was written."""
    function = getattr(function, "__wrapped__", function)
    code = getattr(function, "__code__", None)
    if not isinstance(code, types.CodeType):
        yield "the value", function
        return
    names = cloudpickle._extract_code_globals(code)
    for name in names:
        if name in function.__globals__:
            yield f"the variable `{name}`", function.__globals__[name]
    for name, cell in zip(code.co_freevars, function.__closure__ or ()):
        yield f"the variable `{name}`", cloudpickle._get_cell_contents(cell)
    for value in function.__defaults__ or ():
        yield "the default of an argument", value


def _advice(name: str, value: Any, error: Exception) -> str:
    """Follows the value to the part that is at fault."""
    # One that holds itself has no end.
    for _ in range(_MAX_DEPTH):
        inner = value if isinstance(value, Mapping) else getattr(value, "__dict__", None)
        if isinstance(value, (list, tuple)):
            inner = dict(enumerate(value))
        found = next(((key, each) for key, each in (inner or {}).items() if not _can_travel(each)), None)
        if found is None or isinstance(value, (type, types.FunctionType, types.ModuleType)):
            break
        key, value = found
        name = f"{name}, member `{key}`"
    kind = type(value)
    if isinstance(value, types.GeneratorType):
        instead = "convert it to a list"
    elif hasattr(value, "read") or hasattr(value, "write"):
        instead = "pass the file's path, and open it inside the function"
    else:
        instead = "create it inside the function, from values that can be pickled"
    return f"{name} cannot be pickled, because it is a {kind.__module__}.{kind.__qualname__}: {instead} ({error})"


def _modules_outside(folder: str) -> list[types.ModuleType]:
    """The user's own modules that do not travel with the working directory."""
    return [module for module in project.own_modules().values() if not project.is_inside(str(module.__file__), folder)]


def imports(folder: str) -> list[str]:
    """The names of all modules that the project imports, as far as it is loaded, for the packages that it needs."""
    names: set[str] = set()
    of_modules: set[str] = set()
    main = sys.modules["__main__"]
    for module in [main, *list(sys.modules.values())]:
        file = getattr(module, "__file__", None)
        if (
            isinstance(file, str)
            and file.endswith(".py")
            and (module is main or project.is_inside(file, folder))
        ):
            (names if module is main else of_modules).update(_imported_by(file))
    # In a notebook and at a prompt there is no file.
    for value in list(vars(main).values()):
        name = value.__name__ if isinstance(value, types.ModuleType) else getattr(value, "__module__", None)
        if isinstance(name, str):
            names.add(name.partition(".")[0])
    for cell in vars(main).get("In", ()):
        names |= _names_in(str(cell))
    # The script's own modules outside the folder, such as an editable install, go with the call. The job needs what they import.
    sent = [module for module in _modules_outside(folder) if module.__name__.partition(".")[0] in names]
    for module in sent:
        names |= _imported_by(str(module.__file__)).intersection(sys.modules)
    names = names - {module.__name__.partition(".")[0] for module in sent} | of_modules
    return sorted(name for name in names if name.isidentifier() and name.isascii())


@functools.cache
def _imported_by(file: str) -> set[str]:
    try:
        with open(file, encoding="utf-8") as text:
            return _names_in(text.read())
    except (OSError, ValueError):
        return set()


@functools.lru_cache(maxsize=1024)
def _names_in(text: str) -> set[str]:
    names = set()
    try:
        nodes: Sequence[ast.AST] = list(ast.walk(ast.parse(text)))
    except (SyntaxError, ValueError):
        return set()
    for node in nodes:
        if isinstance(node, ast.Import):
            names |= {each.name.partition(".")[0] for each in node.names}
        elif isinstance(node, ast.ImportFrom) and node.level == 0 and node.module:
            names.add(node.module.partition(".")[0])
    return names
