"""The provider's `_swarm_watchdog`, or None on providers before Swarm 0.6.0."""

import importlib
import importlib.util

watchdog = importlib.import_module("_swarm_watchdog") if importlib.util.find_spec("_swarm_watchdog") else None
