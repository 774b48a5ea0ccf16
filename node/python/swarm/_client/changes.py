"""Pickles a call together with what the program has changed in its own modules since their import."""

from __future__ import annotations

import enum
import io
import os
import pathlib
import threading
import types
from collections.abc import Container, Iterable, Iterator
from typing import Any

from _swarm_call import classes, fingerprints, pickling, reducers, state
from _swarm_call.state import Path
from swarm._client import project, snapshots, sources

# Code with these names may read any variable of a module, or import any module.
_READS_ANY = {"getattr", "vars", "globals", "dir", "eval", "exec", "__dict__", "getmembers", "attrgetter", "hasattr"}
_IMPORTS_ANY = {"import_module", "__import__", "modules"}
_LOCKS = (type(threading.Lock()), type(threading.RLock()))
_NONE = id(None)

Step = tuple[Any, ...]


class _Pickler(pickling.Pickler):
    """Pickles the objects of module variables as references, so that a job has each of them once."""

    shared: dict[int, Path]
    referenced: dict[int, Any]

    def persistent_id(self, value: Any) -> Any:
        if id(value) not in self.shared:
            return None
        self.referenced[id(value)] = value
        return self.shared[id(value)], type(value)


class Call:
    """A pickled value, followed by the steps that give a job's modules the state that they have here."""

    def __init__(self, value: Any, folder: str, also: Iterable[str] = ()) -> None:
        """`also` names further modules and attributes that the job will use."""
        own = project.own_modules()
        self._folder = folder
        self._modules = {name: each for name, each in own.items() if not pickling.is_by_value(name)}
        self._snapshots = {name: snapshots.of(module) for name, module in self._modules.items()}
        self._values = {name: dict(snapshots.variables(module)) for name, module in self._modules.items()}
        self._also = {part for name in also for part in name.split(".")}
        self._reached: list[str] = []
        self._changed: dict[Path, Any] = {}
        self._sent: set[Path] = set()
        # Differences from a local call, as sentences.
        self.notices: list[str] = []
        # What the code of the call names.
        self.names: set[str] = set()

        file = io.BytesIO()
        self._pickler = _Pickler(file, folder, modules=own)
        self._pickler.shared, self._pickler.referenced = {}, {}
        self._pickler.called = _wrapped_by(value[0] if isinstance(value, tuple) and value else value)
        self._note_identities()
        self._pickler.dump(value)
        filled: set[int] = set()
        listed: set[int] = set()
        # What is sent may reach further modules and objects.
        while steps := [*self._reach(), *self._assignments(), *self._fillings(filled), *self._subclasses(own, listed)]:
            self._pickler.dump(steps)
        self._pickler.dump([(state.withhold, path, _unnamed(path)) for path in self._unsent()])
        self.data = file.getvalue()
        texts = self._texts(value)
        self.notices += self._paths_in_text(texts)
        # What may be a path on this machine.
        values = [*texts.values(), *self.used().values()]
        self.paths = self._pickler.paths | {str(each) for each in values if type(each) is str or isinstance(each, pathlib.Path)}
        self.literals = {each for code in self._pickler.codes for each in code.co_consts if type(each) is str}
        self.notices += self._lost_caches()
        self.notices += [
            f"`globals()` in `{name}` contains only the variables that the call references: use a dict for lookups"
            for name in sorted(self._pickler.searching)
        ]
        self.has_views = reducers.share_memory(self._pickler.arrays)
        self.functions = {code.co_name for code in self._pickler.codes}
        self.needs_same_python: bool = self._pickler.needs_same_python

    def used(self) -> dict[Path, Any]:
        """The variables of modules and classes that the call may read, without code."""
        return {
            path: value
            for name in self._reached
            for path, value in self._values[name].items()
            if path[-1] in self.names or (path[-1] == "__defaults__" and _is_written(self._values[name][path[:-1]]))
            if not state.is_code(value)
        }

    def computed(self) -> dict[Path, Any]:
        """Those of them that the job gets from its own import."""
        is_sent = self._pickler.referenced.__contains__
        used = self.used().items()
        return {path: value for path, value in used if path not in self._changed and not is_sent(id(value))}

    def copied(self, items: Iterable[Any]) -> Iterator[str]:
        """The items of a map are pickled apart from its function, so an object that both hold arrives as two."""
        held = {id(part) for value in self.used().values() for part in _with_members(value)}
        held.update(self._pickler.memo.copy(), self._pickler.referenced)
        for number, item in enumerate(items, 1):
            if any(id(part) in held and _equals_no_copy(part) for part in _with_members(item)):
                yield (
                    f"item {number} has an object that the function also uses, and arrives as a copy that `is`, `==` and "
                    "dict lookups do not match: pass a name or an index, and look the object up in the function"
                )
                return

    def _texts(self, value: Any) -> dict[str, Any]:
        texts: dict[str, Any] = {f"`{name}`": each for name, each in self._pickler.texts.items()}
        if isinstance(value, tuple) and len(value) == 3 and callable(value[0]):
            texts |= {f"argument {number}": each for number, each in enumerate(value[1], 1)}
            texts |= {f"argument `{name}`": each for name, each in value[2].items()}
        return texts

    def _paths_in_text(self, texts: dict[str, Any]) -> Iterator[str]:
        """A search below such a path finds nothing in a job, and raises no error."""
        for name, each in texts.items():
            if type(each) is str and self._folder != pickling.WORK and f"{each}/".startswith(f"{self._folder}/"):
                yield f"{name} is a local absolute path that does not exist in the job: make it relative, or a pathlib.Path"

    def _lost_caches(self) -> Iterator[str]:
        """Such as that of `get_settings()`, after `get_settings().rate = 0.5`."""
        named = [each for name in self._reached for path, each in self._values[name].items() if path[-1] in self.names]
        for each in filter(reducers.caches_mutable, [*self._pickler.wrappers, *map(state.unwrapped, named)]):
            name = getattr(each, "__qualname__", "a function")
            yield f"the cache of `{name}` starts empty in the job: if you have changed its result, pass that as an argument"

    def _note_identities(self) -> None:
        for name in snapshots.taken.copy():
            for path, value in self._values.get(name, {}).items():
                if self._is_original(path, value):
                    if _can_be_filled(value):
                        self._pickler.shared.setdefault(id(value), path)
                elif callable(inner := state.unwrapped(value)) and _is_named(inner, path):
                    self._pickler.replacements.add(id(inner))

    def _is_original(self, path: Path, value: Any) -> bool:
        """Whether a variable and its owners are still the objects that the import has made."""
        snapshot = self._snapshots[path[0]]
        if snapshot.variables.get(path, (0,))[0] != id(value):
            return False
        if snapshot.is_late and sources.read(snapshot.source).contradicts(path[1:], value):
            # A container that has only been filled is still the one that others hold.
            return _can_be_filled(value) and type(value) in state.CONTAINERS
        return len(path) == 2 or self._is_original(path[:-1], self._values[path[0]][path[:-1]])

    def _reach(self) -> Iterator[Step]:
        """Finds the modules that the job may import, and what has changed in them."""
        known = len(self._reached)
        loaded = {os.path.abspath(str(module.__file__)) for module in self._modules.values()}
        self.names |= sources.names_in(self._pickler.codes) | self._also
        names = self.names | {part for name in self._pickler.touched for part in name.split(".")}
        while True:
            count = len(names)
            # A function may import a module that was never imported here, which reads those that were.
            for file in project.files_named(names, self._folder) - loaded:
                self.names |= sources.read(snapshots.source_of(file)).names
            names |= self.names
            for name in self._reached:
                source = sources.read(self._snapshots[name].source)
                names |= source.names
                self.names |= source.names_in_functions
            is_any = bool(names & _IMPORTS_ANY)
            more = [each for each in self._modules if is_any or each.rpartition(".")[2] in names]
            if set(more) <= set(self._reached) and len(names) == count:
                break
            self._reached += [name for name in more if name not in self._reached]
        new = [name for name in snapshots.taken.copy() if name in self._reached[known:]]
        if new:
            yield state.load, new
        for name in new:
            yield from self._compare(name)

    def _compare(self, name: str) -> Iterator[Step]:
        snapshot, values = self._snapshots[name], self._values[name]
        if snapshots.source_of(str(self._modules[name].__file__)) != snapshot.source:
            self.notices.append(
                f"{self._modules[name].__file__} was edited after its import, and the job runs the edited version"
            )
        source = sources.read(snapshot.source)
        # `config.RATE = 0.5` may have come before the import of a module that reads it.
        derived = source.derived({path[-1] for path in self._changed})

        def has_its_owner(path: Path) -> bool:
            return len(path) == 2 or (path[:-1] in values and self._is_original(path[:-1], values[path[:-1]]))

        for path, value in values.items():
            if has_its_owner(path) and (
                path[1:] in derived
                and not isinstance(value, types.ModuleType)
                or not self._is_original(path, value)
                or snapshot.variables[path][1] != fingerprints.of(value)
                or (snapshot.is_late and source.contradicts(path[1:], value))
            ):
                self._changed[path] = value
        assigned = source.assigned().difference(vars(self._modules[name])) if snapshot.is_late else ()
        for path in [*snapshot.variables, *((name, each) for each in assigned)]:
            if path not in values and has_its_owner(path):
                yield state.remove, path

    def _unsent(self) -> list[Path]:
        return [path for path in self._changed if path not in self._sent]

    def _assignments(self) -> Iterator[Step]:
        for path in self._unsent():
            value = self._changed[path]
            # A token that the program has set for itself stays here. Libraries read classes without naming anything.
            is_text = len(path) == 2 and isinstance(value, (str, bytes))
            if is_text and path[-1] not in self.names and not self.names & _READS_ANY:
                continue
            self._sent.add(path)
            error = None if id(value) in self._pickler.shared else self._error_of(value)
            if error is None:
                yield state.assign, path, value
                continue
            why = f"`{'.'.join(path)}` was changed here, and cannot be sent to a job ({error})"
            if self._snapshots[path[0]].variables.get(path, (0,))[0] not in (id(value), _NONE):
                yield state.withhold, path, f"{why}: set it inside the function"
            elif path[-1] in self.names:
                # Such as a connection that is opened on first use, which the job can open too.
                self.notices.append(f"{why}: the job uses its import-time value")

    def _fillings(self, filled: set[int]) -> Iterator[Step]:
        for key, value in list(self._pickler.referenced.items()):
            if key in filled or type(value) is object:
                continue
            filled.add(key)
            content, name = state.content(value), ".".join(self._pickler.shared[key])
            error = self._error_of(content)
            if error is None:
                yield state.fill, value, content, ()
            elif isinstance(content, dict):
                kept = {each: item for each, item in content.items() if self._error_of(item) is not None}
                yield state.fill, value, {**content, **dict.fromkeys(kept)}, set(kept)
                self.notices += [
                    f"`{each}` in `{name}` cannot be sent to a job: the job uses its import-time value"
                    for each, item in kept.items()
                    if not isinstance(item, _LOCKS)
                ]
            else:
                self.notices.append(
                    f"`{name}` cannot be sent to a job ({error}): the job uses its import-time value"
                )

    def _subclasses(self, own: Container[str], listed: set[int]) -> Iterator[Step]:
        """Code that asks for `__subclasses__()` uses classes that it does not name."""
        if "__subclasses__" not in self.names:
            return
        of_modules = [each for name in self._reached for each in self._values[name].values() if isinstance(each, type)]
        for base in [*self._pickler.classes, *of_modules]:
            if id(base) in listed or not (base.__module__ == "__main__" or base.__module__ in own):
                continue
            listed.add(id(base))
            found: list[type] = type.__subclasses__(base)
            if (error := self._error_of(found)) is not None:
                self.notices.append(f"the subclasses of `{base.__qualname__}` cannot be sent to a job ({error})")
            elif found:
                yield classes.keep_in_order, found

    def _error_of(self, value: Any) -> Exception | None:
        """Tried apart, since a pickler that has failed cannot go on."""
        trial = _Pickler(_Nowhere(), self._folder, modules=self._modules)
        trial.shared, trial.referenced, trial.replacements = self._pickler.shared, {}, self._pickler.replacements
        try:
            trial.dump(value)
        except Exception as error:
            return error
        return None


class _Nowhere(io.BytesIO):
    def write(self, data: Any) -> int:
        return 0


def _wrapped_by(function: Any) -> list[Any]:
    found: list[Any] = []
    while function is not None and function not in found:
        found.append(function)
        function = getattr(function, "__func__", None) or getattr(function, "__wrapped__", None)
    return found


def _with_members(value: Any) -> list[Any]:
    if type(value) is dict:
        return [*value, *value.values()]
    return list(value) if type(value) in (list, tuple, set, frozenset) else [value]


def _equals_no_copy(value: Any) -> bool:
    """Enum members, functions, classes and modules are found again by their names."""
    kind: Any = type(value)
    if kind.__eq__ is not object.__eq__ or value is None or value is Ellipsis:
        return False
    return not isinstance(value, enum.Enum) and not hasattr(value, "__name__")


def _unnamed(path: Path) -> str:
    name = ".".join(path)
    return f"`{name}` was changed before the call, but not sent, because no code references it: pass it as an argument"


def _can_be_filled(value: Any) -> bool:
    kind = type(value)
    if kind in state.CONTAINERS or kind is object or issubclass(kind, state.LOCALS):
        return True
    is_plain = kind.__module__ in snapshots.taken or kind.__module__ in ("types", "argparse")
    return is_plain and fingerprints.is_record(value)


def _is_written(function: Any) -> bool:
    """Python generates some methods, each version in its own way."""
    return not state.unwrapped(function).__code__.co_filename.startswith("<")


def _is_named(value: Any, path: Path) -> bool:
    """Whether pickle would refer to a value by this variable."""
    return (getattr(value, "__module__", None), getattr(value, "__qualname__", None)) == (path[0], ".".join(path[1:]))
