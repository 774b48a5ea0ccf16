"""Short values that tell whether an object has changed, or whether two machines have the same."""

from __future__ import annotations

import contextlib
import enum
import hashlib
import os
import pickle
import re
import types
import warnings
from typing import Any

from . import state

_MAX_DEPTH = 20
_CODE = (type, types.FunctionType, types.ModuleType, types.BuiltinFunctionType)
SCALARS = (type(None), bool, int, float, complex, str, bytes)


def of(value: Any) -> bytes:
    """Covers all of a value's state, and holds only in this process. What cannot be pickled counts by its identity."""
    digest = hashlib.sha256()
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        try:
            _Hasher(types.SimpleNamespace(write=lambda data: digest.update(_flat(data))), protocol=5).dump(value)
        except Exception:
            # It counts as changed.
            return os.urandom(16)
    return digest.digest()


def is_known(fingerprint: bytes) -> bool:
    """Whether `of` could read the value."""
    return len(fingerprint) == hashlib.sha256().digest_size


def parts_of(value: Any) -> set[int]:
    """The identities of a value and of all that it holds."""
    found = set()

    class Finder(_Hasher):
        def persistent_id(self, part: Any) -> None:
            found.add(id(part))

    with warnings.catch_warnings(), contextlib.suppress(Exception):
        warnings.simplefilter("ignore")
        Finder(types.SimpleNamespace(write=lambda _: None), protocol=5).dump(value)
    return found


def _flat(data: Any) -> Any:
    return data.raw() if isinstance(data, pickle.PickleBuffer) else data


class _Hasher(pickle.Pickler):
    def reducer_override(self, value: Any) -> Any:
        if value is str:
            return NotImplemented
        # A memory-mapped array is a file, which may be larger than the memory.
        if isinstance(value, (classmethod, staticmethod, property)) or type(value).__name__ == "memmap":
            return str, (id(value),)
        if isinstance(value, _CODE):
            # Not by identity, since some objects make a new function each time that they are pickled.
            code = getattr(value, "__code__", None) if isinstance(value, types.FunctionType) else None
            return str, (f"{getattr(value, '__qualname__', value.__name__)} {id(code)}",)
        if isinstance(value, types.MappingProxyType):
            return str, (), dict(value)
        if isinstance(value, state.LOCALS):
            return str, (), state.content(value)
        if (content := _pandas_content(value)) is not None:
            return str, (), content
        try:
            reduced = value.__reduce_ex__(5)
        except Exception:
            return str, (id(value),)
        if isinstance(reduced, str):
            return str, (reduced,)
        if type(value).__module__ == "torch.storage":
            # The pickler would keep a copy of each tensor until its end.
            return str, (of(reduced[1]).hex(),)
        # The items of lists and dicts are iterators.
        return str, (), (reduced[:3], [list(each or ()) for each in reduced[3:5]])


def _pandas_content(value: Any) -> Any:
    """Reading a pandas object can change its pickle: it fills caches, and merges the columns of one type."""
    kind = type(value)
    if not str(kind.__module__).startswith("pandas"):
        return None
    if kind.__name__ == "DataFrame":
        columns = [of(value.iloc[:, at].array.copy()) for at in range(value.shape[1])]
        return of(value.index), of(value.columns), value.attrs, columns
    if kind.__name__ == "Series":
        return of(value.index), value.name, value.attrs, of(value.array.copy())
    if hasattr(kind, "_ndarray"):
        return str(value.dtype), getattr(value.dtype, "categories", None), getattr(value, "ordered", None), value._ndarray
    return None


def portable(value: Any, folder: str) -> str:
    """The same for equal data in any process whose working directory is `folder`. Other objects count by their type."""
    try:
        return hashlib.sha256(_text(value, folder, ()).encode(errors="replace")).hexdigest()[:16]
    except Exception:
        return ""


def _text(value: Any, folder: str, above: tuple[int, ...]) -> str:
    if id(value) in above or len(above) > _MAX_DEPTH:
        return "…"

    def inner(each: Any) -> str:
        return _text(each, folder, (*above, id(value)))

    kind = type(value)
    if isinstance(value, enum.Enum):
        return f"{kind.__name__}.{value.name}"
    if isinstance(value, (str, os.PathLike)):
        text = str(os.fspath(value))
        return repr(f".{text[len(folder) :]}" if f"{text}/".startswith(f"{folder}/") else text)
    if kind in SCALARS:
        return hex(value) if kind is int else repr(value)
    if isinstance(value, dict):
        return repr(sorted(f"{inner(key)}: {inner(each)}" for key, each in value.items()))
    if isinstance(value, (set, frozenset)):
        return repr(sorted(map(inner, value)))
    if isinstance(value, (list, tuple)):
        return f"[{', '.join(map(inner, value))}]"
    if isinstance(value, state.LOCALS):
        return inner(state.content(value))
    if isinstance(value, re.Pattern):
        return repr(value.pattern)
    if kind.__module__ == "numpy" and kind.__name__ != "memmap" and hasattr(value, "tobytes") and not value.dtype.hasobject:
        return f"{value.shape} {hashlib.sha256(value.tobytes()).hexdigest()}"
    if kind.__module__ in ("datetime", "decimal", "fractions", "uuid") or kind.__name__ in ("device", "dtype"):
        return str(value)
    if is_record(value):
        return f"{kind.__name__}{inner(vars(value))}"
    return "code" if callable(value) else kind.__name__


def is_record(value: Any) -> bool:
    """Whether all of an object's state is in its `__dict__`, and pickling it takes just that."""
    kind = type(value)
    if kind is types.SimpleNamespace:
        return True
    special = ("__reduce__", "__reduce_ex__", "__getstate__", "__setstate__", "__new__")
    return (
        not isinstance(value, _CODE)
        and kind is not object
        and isinstance(getattr(value, "__dict__", None), dict)
        and not any(
            vars(base).get("__slots__") or any(name in vars(base) for name in special) for base in kind.__mro__[:-1]
        )
    )
