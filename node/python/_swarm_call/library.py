"""cloudpickle: the installed one in the client, and the client's copy in a job, whichever version the job itself has."""

from __future__ import annotations

import importlib
import os
import sys
from typing import Any

# The module that pickles name.
NAME = "cloudpickle.cloudpickle"
# The name of its file in an upload.
UPLOADED = "cloudpickle.py"


def _load() -> Any:
    if os.path.exists(os.path.join(os.path.dirname(__file__), UPLOADED)):
        return importlib.import_module("_swarm_call.cloudpickle")
    advice = f'install it with `{sys.executable} -m pip install "cloudpickle>=3.1,<4"`'
    try:
        found = importlib.import_module(NAME)
    except ImportError as error:
        raise ImportError(f"remote calls need the package cloudpickle: {advice}") from error
    if not hasattr(found, "_class_setstate"):
        raise ImportError(f"remote calls need another version of cloudpickle than {found.__file__}: {advice}")
    return found


cloudpickle: Any = _load()
