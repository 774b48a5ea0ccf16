"""Imports Ray Data ahead of time, in jobs with data sets.

Ray starts a worker process on each member before there is work for it. It runs this module while it waits, so that the
first task that reads data starts sooner. Errors are ignored here: the job's own import reports them.
"""

import contextlib
import importlib.util
import os

_PACKAGES = ("pandas", "pyarrow")
# The job ID that Ray gives a worker without a job. Other workers already have work waiting, which this would delay.
_NO_JOB = "ffffffff"


def _import_all():
    # Ray ends the worker if this raises anything but an ImportError.
    with contextlib.suppress(Exception):
        if all(importlib.util.find_spec(name) for name in _PACKAGES):
            importlib.import_module("pyarrow.parquet")
            importlib.import_module("ray.data")


if os.environ.get("RAY_JOB_ID") == _NO_JOB:
    _import_all()
