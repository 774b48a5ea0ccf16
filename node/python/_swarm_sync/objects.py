"""torch pickles the arguments of `all_gather_object` and its like. Only data is accepted from other providers."""

from __future__ import annotations

import io
import pickle
from typing import Any

import torch

from .notices import refuse

_DATA = {
    "argparse": "Namespace",
    "builtins": "bool bytearray complex dict float frozenset int list range set slice str tuple",
    "collections": "Counter OrderedDict defaultdict deque",
    "datetime": "date datetime time timedelta timezone",
    "decimal": "Decimal",
    "numpy": "dtype ndarray",
    "numpy.core.multiarray": "_reconstruct scalar",
    "numpy.core.numeric": "_frombuffer",
    "pathlib": "Path PosixPath PurePosixPath",
    "pathlib._local": "Path PosixPath PurePosixPath",
    "torch": "Size device",
    "torch._utils": "_rebuild_parameter _rebuild_tensor_v2 _rebuild_tensor_v3",
    "types": "SimpleNamespace",
    "uuid": "UUID",
    # These describe a batch that rank 0 dispatches.
    "accelerate.utils.dataclasses": "TensorInformation",
    "transformers.tokenization_utils_base": "BatchEncoding",
}


class DataUnpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        if (module, name) == ("torch.storage", "_load_from_bytes"):
            return lambda data: torch.load(io.BytesIO(data), weights_only=True)
        is_dtype = module == "torch" and isinstance(vars(torch).get(name), torch.dtype)
        if not is_dtype and name not in _DATA.get(module.replace("numpy._core", "numpy.core"), "").split():
            refuse(
                f"a collective that unpickles {f'{module}.{name}'!r}, which could run another provider's code",
                "Send plain data, or pass --env SWARM_SYNC_PICKLE=1 if you trust all providers",
            )
        return super().find_class(module, name)
