"""Patches debuggers and logging libraries when a program imports them.

Every Python of a job imports this file when it starts, including an old one, so the rest is loaded only when needed.
"""

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

# For each module, its function in `_swarm_debug.hooks` or `_swarm_scalars.hooks`.
DEBUGGERS = {"pdb": "patch_pdb", "ray.util.rpdb": "patch_ray"}
LOGGERS = {
    "tensorboard.summary.writer.event_file_writer": "event_writer",
    "tensorboardX.event_file_writer": "event_writer",
    "tensorflow.python.ops.summary_ops_v2": "tensorflow",
    "transformers.trainer_callback": "trainer",
    "transformers.integrations.integration_utils": "trainer_tensorboard",
    "lightning.fabric.loggers.logger": "lightning",
    "lightning_fabric.loggers.logger": "lightning",
}


def _shows_scalars() -> bool:
    # Ray's workers have no ranks, so the values of parallel tasks would mix in one curve.
    return "SWARM_API" in os.environ and os.environ.get("SWARM_SCALARS") != "0" and "RAY_RAYLET_PID" not in os.environ


class _Finder:
    def find_spec(self, name: str, path: "Any" = None, target: "Any" = None) -> "Any":
        if name in DEBUGGERS:
            hooks, function = "_swarm_debug.hooks", DEBUGGERS[name]
        elif name in LOGGERS and _shows_scalars():
            hooks, function = "_swarm_scalars.hooks", LOGGERS[name]
        elif name == "ray._private.runtime_env.context" and "RAY_RAYLET_PID" in os.environ:
            hooks, function = "_swarm_ray.roots", "install"
        else:
            return None
        later = sys.meta_path[sys.meta_path.index(self) + 1 :] if self in sys.meta_path else []
        specs = (finder.find_spec(name, path, target) for finder in later if hasattr(finder, "find_spec"))
        spec = next(filter(None, specs), None)
        if spec is not None and hasattr(spec.loader, "exec_module"):
            _patch_after_import(spec.loader, name, hooks, function)
        return spec


def _patch_after_import(loader: "Any", name: str, hooks: str, function: str) -> None:
    from contextlib import suppress

    execute = loader.exec_module

    def exec_module(module: "Any") -> None:
        execute(module)
        # The loader of a zip file serves all of its modules.
        if module.__name__ == name:
            # The library may be too old, or the job may have its own module of that name.
            with suppress(Exception):
                getattr(__import__(hooks, fromlist=[function]), function)(module)

    loader.exec_module = exec_module


if sys.hexversion >= 0x03070000:
    sys.meta_path.insert(0, _Finder())
if sys.hexversion >= 0x03080000 and os.environ.get("SWARM_ROOT"):
    __import__("_swarm_hooks.searches")
