"""Reads what comes back of jobs. It comes from somebody else's machine, which must not be able to run anything here.

A pickle can call any function that it names. So results are data: of Python's own types, of the classes that this program has made
or imported, and of numpy, pandas and torch.
"""

from __future__ import annotations

import contextlib
import enum
import io
import pickle
import sys
from typing import Any

from _swarm_call import exceptions, pickling
from swarm._client.project import is_own

_BUILTINS = "bool bytearray bytes complex dict float frozenset int list object range set slice str tuple Ellipsis NotImplemented"
_FUNCTIONS = {
    "_swarm_call.exceptions": "exception set_exception",
    "_swarm_call.pickling": "none_type path",
    "_swarm_call.reducers": "masked_array",
    "builtins": _BUILTINS,
    "collections": "ChainMap Counter OrderedDict defaultdict deque",
    "copyreg": "_reconstructor __newobj__",
    "datetime": "date datetime time timedelta timezone",
    "decimal": "Decimal",
    "fractions": "Fraction",
    "ipaddress": "IPv4Address IPv6Address IPv4Network IPv6Network",
    "types": "SimpleNamespace",
    "uuid": "UUID SafeUUID",
    "zoneinfo": "ZoneInfo",
    "pytz": "_p _UTC FixedOffset",
    "dateutil.tz.tz": "tzoffset tzutc",
    "pydantic_core._pydantic_core": "TzInfo",
    "time": "struct_time",
    "argparse": "Namespace",
    "array": "array _array_reconstructor",
    "pathlib": "PurePosixPath PureWindowsPath",
    "numpy": "dtype ndarray matrix recarray record poly1d",
    "numpy.polynomial.polynomial": "Polynomial",
    **dict.fromkeys(("numpy.linalg._linalg", "numpy.linalg.linalg"), "EigResult EighResult QRResult SlogdetResult SVDResult"),
    "numpy.rec": "recarray",
    **dict.fromkeys(("numpy.ma", "numpy.ma.core"), "MaskedArray MaskedConstant _mareconstruct"),
    **dict.fromkeys(("numpy._core.multiarray", "numpy.core.multiarray"), "_reconstruct scalar"),
    **dict.fromkeys(("numpy._core.numeric", "numpy.core.numeric"), "_frombuffer"),
    **dict.fromkeys(("pandas", "pandas._libs.missing"), "NA"),
    "pandas._libs.interval": "__pyx_unpickle_IntervalMixin",
    "pandas.core.indexes.interval": "_new_IntervalIndex",
    "pandas._libs.arrays": "__pyx_unpickle_NDArrayBacked",
    "pandas._libs.tslibs.nattype": "_nat_unpickle",
    "pandas._libs.internals": "_unpickle_block",
    "pandas._libs.tslibs.timestamps": "_unpickle_timestamp",
    "pandas._libs.tslibs.timedeltas": "_timedelta_unpickle",
    "pandas.core.indexes.base": "_new_Index Index",
    "pandas.core.indexes.datetimes": "_new_DatetimeIndex",
    "pandas.core.internals.managers": "BlockManager SingleBlockManager",
    "torch": "Size device dtype Tensor",
    "torch.nn.functional": "gelu relu silu",
    "torch._utils": "_rebuild_parameter _rebuild_parameter_with_state _rebuild_tensor_v2",
}
_ACCEPTED = {(module, name) for module, names in _FUNCTIONS.items() for name in names.split()}
# Classes that pickle builds with a class method, which it finds with `getattr`.
_CONSTRUCTORS = {("zoneinfo", "ZoneInfo", "_unpickle"), ("pydantic_core._pydantic_core", "ValidationError", "from_exception_data")}
# Modules whose classes hold nothing but data.
_CLASSES = (
    *("pandas.arrays", "pandas.core.arrays", "pandas.core.indexes", "pandas._libs.tslibs.offsets"),
    *("torch.nn.modules", "torch.nn.parameter"),
)
# Depending on the version, they are in `pandas` itself or in one of its modules.
_PANDAS = ("Array", "Categorical", "DataFrame", "Dtype", "Index", "Interval", "Series")


def loads(data: bytes) -> Any:
    """The value. Raises an UnpicklingError for what is more than data."""
    return _Unpickler(io.BytesIO(data)).load()


class _Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        module = "pathlib" if module == "pathlib._local" else module
        if (module, name) == ("torch.storage", "_load_from_bytes"):
            return _load_tensor
        if (module, name) == ("_swarm_call.pickling", "own_class"):
            return _own_class
        if (module, name) == ("builtins", "getattr"):
            return _constructor
        # Results of 0.3.0 name it so.
        if (module, name) == ("_swarm_call.pickling", "exception"):
            return exceptions.exception
        if (module, name) in _ACCEPTED:
            return super().find_class(module, name)
        # What is not imported yet stays so, unless it is known: an import runs code too.
        if module in sys.modules or module in ("pandas", "torch") or module.startswith(_CLASSES):
            found = super().find_class(module, name)
            if _is_data(found):
                return found
        raise _refusal(f"{module}.{name}")


def _refusal(what: str) -> pickle.UnpicklingError:
    return pickle.UnpicklingError(
        f"the result contains a {what}, but remote results must be plain data: return numbers, strings, "
        "arrays or instances of your own classes, or write a file. Your classes must also be imported locally"
    )


def _constructor(kind: Any, name: str) -> Any:
    """Stands for `getattr`, which would otherwise reach anything."""
    # Python 3.11.2, which Debian 12 has, pickles the members of an enum by name.
    if isinstance(kind, type) and issubclass(kind, enum.Enum) and name in kind.__members__:
        return kind.__members__[name]
    for module, called, method in _CONSTRUCTORS:
        if isinstance(kind, type) and kind is getattr(sys.modules.get(module), called, None) and name == method:
            return getattr(kind, method)
    raise _refusal("builtins.getattr")


def _own_class(id: str, module: str = "", name: str = "") -> type:
    """A class that was sent to the job. In another process than the one that sent it, the class of the same name."""
    with contextlib.suppress(KeyError):
        return pickling.own_class(id)
    found: Any = sys.modules.get(module)
    for part in name.split("."):
        found = getattr(found, part, None)
    if not isinstance(found, type) or not _is_data(found):
        raise pickle.UnpicklingError(
            f"the result contains a {module}.{name}, a class defined by the calling program: define it here too"
        )
    return found


def _is_data(found: Any) -> bool:
    kind = found if isinstance(found, type) else type(found)
    # Where it comes from counts, and not by which name: `train.os.system` is none of the user's own.
    module = kind.__module__
    if not isinstance(found, type):
        # Such as `torch.float32`.
        return (module, kind.__name__) == ("torch", "dtype")
    if issubclass(found, (Exception, enum.Enum)) or module.startswith(_CLASSES):
        return True
    return (module.startswith("pandas") and kind.__name__.endswith(_PANDAS)) or is_own(sys.modules.get(module))


def _load_tensor(data: bytes) -> Any:
    """A function and no `partial`, whose arguments the result itself could replace."""
    return pickling.load_tensor(data, is_from_stranger=True)
