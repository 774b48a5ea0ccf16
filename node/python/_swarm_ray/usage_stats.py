"""Keeps Ray's dashboard from querying cloud metadata and sending a report, which it does even with statistics off.

`python usage_stats.py SCRIPT ARGS...` runs the dashboard's script that way. Ray has no flag that excludes one module,
and the dashboard's pages need this one's routes.
"""

import importlib
import os
import runpy
import sys
from typing import Any


def disable(module: Any) -> None:
    async def run(*_: object) -> None:
        pass

    if os.environ.get("RAY_USAGE_STATS_ENABLED") != "1":
        module.UsageStatsHead.run = run


if __name__ == "__main__":
    del sys.argv[0]
    sys.path[:] = [os.path.dirname(sys.argv[0]) if path == os.path.dirname(__file__) else path for path in sys.path]
    disable(importlib.import_module("ray.dashboard.modules.usage_stats.usage_stats_head"))
    runpy.run_path(sys.argv[0], run_name="__main__")
