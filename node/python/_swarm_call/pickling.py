"""Pickles functions, their arguments and results, also for a Python of another version.

cloudpickle packs functions of `__main__` and notebooks as bytecode, which only the same version of Python can run. So their
source text goes along, and another version compiles that.
"""

from __future__ import annotations
import __future__

import ast
import contextlib
import functools
import importlib.util
import io
import linecache
import marshal
import os
import pathlib
import pickle
import sys
import threading
import types
import weakref
from collections import ChainMap
from collections.abc import Iterable, Iterator, Mapping
from typing import IO, Any, NamedTuple

from . import classes, exceptions, library, reducers, state
from .library import cloudpickle

# Where a call has its working directory, and where this job has it.
_SENT_WORK = "/work"
WORK = os.environ.get("SWARM_PROJECT_DIR") or os.environ.get("SWARM_ROOT", "") + _SENT_WORK
_MAGIC = importlib.util.MAGIC_NUMBER
_FUTURES = functools.reduce(
    lambda flags, name: flags | getattr(__future__, name).compiler_flag, __future__.all_feature_names, 0
)
# A cell of a notebook may have `await` outside of functions.
_AWAIT = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
# Modules that have another name on the other side. Only Python 3.13 has the second.
_MODULES = {library.NAME: cloudpickle.__name__, "pathlib._local": "pathlib"}
_OF_IMPORT = ("__builtins__", "__loader__", "__spec__")
_registering = threading.RLock()
# The client's paths by those that they have become in this job.
_moved_from: dict[str, str] = {}
# Modules that were sent by value, since they are outside the working directory.
_outside: dict[str, types.ModuleType] = {}
# Functions that were sent by value, in the order of their arrival.
received: weakref.WeakKeyDictionary[types.FunctionType, None] = weakref.WeakKeyDictionary()


class _Place(NamedTuple):
    """Where a code object stands in a source text."""

    text: str
    file: str
    # The flags of `from __future__ import …`.
    futures: int
    # Its name and line, and its number among those that have the same.
    name: tuple[str, int]
    number: int


class _Globals:
    """Stands for the `__dict__` of a module."""

    def __init__(self, name: str, is_complete: bool) -> None:
        self._reduced = _globals_of, (name, is_by_value(name), is_complete)

    def __reduce__(self) -> tuple[Any, ...]:
        return self._reduced


class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    """Packs one object, whose code and paths are made for a job that runs in `folder`. Results have no code.

    `modules` are the project's own. Their functions keep sharing the variables of their module.
    """

    def __init__(
        self,
        file: io.BytesIO,
        folder: str | None = None,
        is_result: bool = False,
        modules: Mapping[str, types.ModuleType] | None = None,
    ) -> None:
        self._is_result = is_result
        self._folder = folder
        self._modules = modules or {}
        # Each cell of a closure, and the empty one that stands for it.
        self._cells: dict[int, tuple[Any, Any]] = {}
        # Whether there is code without a source text, such as that of functions that were typed at a prompt.
        self.needs_same_python = False
        # The code that was pickled, and the modules from which something was.
        self.codes: list[types.CodeType] = []
        self.touched: set[str] = set()
        # The function of the call, and those that it wraps. They bring the variables that they use, as those of a script do.
        self.called: list[Any] = []
        # Wrappers, such as caches, that the job makes anew.
        self.wrappers: list[Any] = []
        # The classes and numpy arrays that were pickled.
        self.classes: list[type] = []
        self.arrays: list[Any] = []
        # Functions of the script that look up its variables by computed names.
        self.searching: set[str] = set()
        # Variables of functions that hold text, by name.
        self.texts: dict[str, str] = {}
        # The `pathlib.Path`s that were pickled.
        self.paths: set[str] = set()
        # Ids of functions and classes whose names mean something else in a job.
        self.replacements: set[int] = set()
        own: dict[Any, Any] = {types.CodeType: self._reduce_code, type(pathlib.Path()): self._reduce_path}
        # Python's own class reads this when it is initialized.
        self.dispatch_table = ChainMap(own, cloudpickle.Pickler.dispatch_table)
        super().__init__(file, protocol=5)

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, BaseException):
            return exceptions.reduce(value)
        if value is types.SimpleNamespace:
            return NotImplemented
        if value is type(None):
            return none_type, ()
        if isinstance(value, types.ModuleType):
            self.touched.add(value.__name__)
            if self._modules.get(value.__name__) is value and is_by_value(value.__name__):
                variables = {name: each for name, each in vars(value).items() if name not in _OF_IMPORT}
                return _outside_module, (value.__name__,), variables, None, None, _set_variables
        elif callable(value) and isinstance(getattr(value, "__module__", None), str):
            self.touched.add(value.__module__)
        if isinstance(value, type):
            self.classes.append(value)
        elif isinstance(value, getattr(sys.modules.get("numpy"), "ndarray", ())):
            self.arrays.append(value)
        is_replacement = id(value) in self.replacements
        if not self._is_result and (special := reducers.of_wrapper(value, is_replacement)) is not None:
            self.wrappers.append(value)
            return special
        if (masked := reducers.of_masked_array(value)) is not None:
            return masked
        if (aliased := reducers.of_attribute_dict(value)) is not None:
            return aliased
        if is_replacement and isinstance(value, type):
            reduced = cloudpickle._dynamic_class_reduce(value)
        elif is_replacement and isinstance(value, types.FunctionType):
            reduced = self._dynamic_function_reduce(value)
        else:
            reduced = super().reducer_override(value)
        if not isinstance(reduced, tuple):
            return reduced
        if self._is_result:
            return own_class, (classes.id_of(value), value.__module__, value.__qualname__)
        if isinstance(value, types.FunctionType):
            return self._sharing(value, reduced)
        return classes.portable(value, reduced) if isinstance(value, type) and len(reduced) == 6 else reduced

    def _sharing(self, function: types.FunctionType, reduced: tuple[Any, ...]) -> tuple[Any, ...]:
        """cloudpickle gives a function copies of its variables, which the functions that share them would not see."""
        make, (code, variables, *arguments, closure), (attributes, slots), *rest = reduced
        if closure is not None:
            closure = tuple(
                self._cells.setdefault(id(cell), (cell, types.CellType()))[1] for cell in function.__closure__ or ()
            )
        if looking := [each for each in (code, *inside(code)) if "globals" in each.co_names]:
            named = {each for part in looking for each in part.co_consts if isinstance(each, str)}
            named &= function.__globals__.keys()
            slots["__globals__"] |= {each: function.__globals__[each] for each in named}
            if not named and function.__globals__.get("__name__") == "__main__":
                self.searching.add(function.__name__)
        name = function.__globals__.get("__name__", "")
        if name in self._modules and vars(self._modules[name]) is function.__globals__:
            self.touched.add(name)
            variables = _Globals(name, function in self.called)
            if not is_by_value(name) and function not in self.called:
                slots["__globals__"] = {}
        used = slots["__globals__"]
        if isinstance(used.get("__file__"), str):
            file = moved(used["__file__"], self._folder, _SENT_WORK)
            used["__file__"] = file if file == used["__file__"] else _MovedFile(file)
        self.texts |= {key: each for key, each in used.items() if type(each) is str and key != "__file__"}
        return _function, (make, code, variables, *arguments, closure), (attributes, slots), *rest

    def _reduce_code(self, code: types.CodeType) -> tuple[Any, ...]:
        place = _place_of(code)
        self.needs_same_python |= place is None
        self.codes.append(code)
        return _code, (_MAGIC, sys.version_info[:2], marshal.dumps(code), place)

    def _reduce_path(self, value: pathlib.Path) -> tuple[Any, ...]:
        text = str(value)
        if self._is_result:
            return path, (_moved_from.get(text, text),)
        self.paths.add(text)
        return _moved_path, (moved(text, self._folder, _SENT_WORK), text)


@contextlib.contextmanager
def by_value(modules: Iterable[types.ModuleType]) -> Iterator[None]:
    """What comes from these modules is pickled whole, since the other side does not have them."""
    # cloudpickle has one list for all threads.
    with _registering:
        added = [module for module in modules if not is_by_value(module.__name__)]
        for module in added:
            cloudpickle.register_pickle_by_value(module)
        try:
            yield
        finally:
            for module in added:
                cloudpickle.unregister_pickle_by_value(module)


def dumps(value: Any, folder: str | None = None) -> tuple[bytes, bool]:
    """The pickled value, and whether only the same version of Python can read it."""
    file = io.BytesIO()
    pickler = Pickler(file, folder)
    pickler.dump(value)
    return file.getvalue(), pickler.needs_same_python


def result(value: Any) -> bytes:
    """The pickled value for the program that has made the call. It has no code, since that program would not accept it."""
    file = io.BytesIO()
    Pickler(file, is_result=True).dump(value)
    return file.getvalue()


def loads(data: bytes) -> Any:
    return load(io.BytesIO(data))


def load(file: IO[bytes]) -> Any:
    """The next pickle of a file. Any others are lists of calls that give the project's modules the client's state."""
    start, end = file.tell(), file.seek(0, os.SEEK_END)
    file.seek(start)
    unpickler = _Unpickler(file)
    value = unpickler.load()
    steps = []
    while file.tell() < end:
        steps += unpickler.load()
    for function, *arguments in steps:
        function(*arguments)
    return value


class _Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        if (module, name) == ("torch.storage", "_load_from_bytes"):
            return load_tensor
        return super().find_class(_MODULES.get(module, module), name)

    def persistent_load(self, reference: Any) -> Any:
        return state.shared(*reference)


def load_tensor(data: bytes, is_from_stranger: bool = False) -> Any:
    """A tensor whose device is missing here goes to the CPU, or in a job with GPUs to the current one."""
    import torch

    gpus = [f"cuda:{index}" for index in range(torch.cuda.device_count())] if torch.cuda.is_available() else []

    def place(storage: Any, device: str) -> Any:
        if device == "cpu" or device in gpus:
            return None
        # On the CPU, an argument would make the job compute there while its GPU is idle.
        return storage.cuda() if gpus and not is_from_stranger else storage

    return torch.load(io.BytesIO(data), map_location=place, weights_only=is_from_stranger)


def moved(path: str, folder: str | None, to: str) -> str:
    """The same path below another folder, if it is below this one."""
    if folder is None or not (path == folder or path.startswith(folder.rstrip("/") + "/")):
        return path
    return os.path.normpath(os.path.join(to, os.path.relpath(path, folder)))


def none_type() -> type:
    return type(None)


def path(text: str) -> pathlib.Path:
    return pathlib.Path(text)


def input_file(text: str, original: str) -> pathlib.Path:
    """The file of a piece, by the path that the client had for it if that leads to it here too."""
    return pathlib.Path(original) if os.path.abspath(original) == text else _moved_path(text, original)


class _MovedFile(str):
    def __reduce__(self) -> tuple[Any, ...]:
        return _in_job, (str(self),)


def _in_job(text: str) -> str:
    return moved(text, _SENT_WORK, WORK)


def _moved_path(text: str, original: str) -> pathlib.Path:
    if text != original:
        text = _in_job(text)
        _moved_from[text] = original
    return pathlib.Path(text)


def _function(make: Any, *arguments: Any) -> types.FunctionType:
    made: types.FunctionType = make(*arguments)
    received[made] = None
    return made


def _outside_module(name: str) -> types.ModuleType:
    return _outside.setdefault(name, types.ModuleType(name))


def _set_variables(module: types.ModuleType, variables: dict[str, Any]) -> None:
    vars(module).update(variables)


def _globals_of(name: str, is_outside: bool, is_complete: bool) -> dict[str, Any]:
    if is_outside:
        return vars(_outside_module(name))
    # A function that brings its variables also runs where its module cannot be imported.
    if is_complete:
        state.load([name])
    else:
        importlib.import_module(name)
    return vars(sys.modules.get(name) or _outside_module(name))


def _code(magic: bytes, python: tuple[int, int], data: bytes, place: _Place | None) -> types.CodeType:
    """The code object of a function that was pickled by value."""
    if place is not None:
        # So that tracebacks show the lines.
        linecache.cache[place.file] = (len(place.text), None, place.text.splitlines(True), place.file)
    if magic == _MAGIC:
        code: types.CodeType = marshal.loads(data)
        return code
    if place is not None:
        alike = [code for code in codes_in(place.text, place.file, place.futures) if _name_of(code) == place.name]
        if len(alike) > place.number:
            return alike[place.number]
    theirs, ours = "{}.{}".format(*python), "{}.{}".format(*sys.version_info)
    problem = "run it without its source code: define it in a file, or" if place is None else "compile its file:"
    raise RuntimeError(
        f'a function was defined in Python {theirs}, and Python {ours} cannot {problem} pass python="{theirs}"'
    )


def _place_of(code: types.CodeType) -> _Place | None:
    """Where the code stands in its source text. None if there is no text, or it has changed since it was run."""
    text, futures = "".join(linecache.getlines(code.co_filename)), code.co_flags & _FUTURES
    alike = [found for found in codes_in(text, code.co_filename, futures) if _name_of(found) == _name_of(code)]
    if code not in alike:
        return None
    return _Place(text, code.co_filename, futures, _name_of(code), alike.index(code))


def _name_of(code: types.CodeType) -> tuple[str, int]:
    return code.co_name, code.co_firstlineno


@functools.lru_cache(maxsize=64)
def codes_in(text: str, file: str, futures: int) -> tuple[types.CodeType, ...]:
    try:
        return tuple(inside(compile(text, file, "exec", futures | _AWAIT, dont_inherit=True)))
    except (SyntaxError, ValueError):
        return ()


def inside(code: types.CodeType) -> Iterator[types.CodeType]:
    for each in code.co_consts:
        if isinstance(each, types.CodeType):
            yield each
            yield from inside(each)


def own_class(id: str, module: str = "", name: str = "") -> type:
    """A class that this program has sent to the job."""
    found: type = cloudpickle._DYNAMIC_CLASS_TRACKER_BY_ID[id]
    return found


def itself(value: Any) -> Any:
    """Stands for what wraps a function where it comes from."""
    return value


def is_by_value(module: str) -> bool:
    """Whether the other side cannot import a module by this name."""
    return module == "__main__" or module in cloudpickle.list_registry_pickle_by_value()
