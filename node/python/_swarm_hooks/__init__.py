"""Patches libraries when a program imports them.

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


def _forward_scalars(module: "Any") -> None:
    # Ray's workers have no ranks, so the values of parallel tasks would mix in one curve.
    if "SWARM_API" in os.environ and os.environ.get("SWARM_SCALARS") != "0" and "RAY_RAYLET_PID" not in os.environ:
        from _swarm_scalars import hooks

        getattr(hooks, LOGGERS[module.__name__])(module)


def _install() -> None:
    from _swarm_hooks.finder import lazy, observe, require, stop

    for name, function in DEBUGGERS.items():
        observe(name, lazy("_swarm_debug.hooks", function))
    for name in LOGGERS:
        observe(name, _forward_scalars)
    if "RAY_RAYLET_PID" in os.environ:
        observe("ray._private.runtime_env.context", lazy("_swarm_ray.roots", "install"))
        observe("ray._private.runtime_env.context", lazy("_swarm_ray.env_agent", "add_plugin"))
        observe("ray._private.external_storage", lazy("_swarm_ray.roots", "spill_here"))
    observe("ray._private.runtime_env.working_dir", lazy("_swarm_files.ray_copies", "install"))
    require("deepspeed.accelerator.cuda_accelerator", lazy("_swarm_hooks.gpu_uuids", "keep_in_deepspeed"))
    if "SWARM_NODE_RANK" in os.environ:
        observe("torch.distributed.distributed_c10d", lazy("_swarm_ray.groups", "watch"))
        observe("torch.optim.optimizer", lazy("_swarm_ray.groups", "watch_steps"))
    if "SWARM_IN_PROGRAM" in os.environ or "RAY_RAYLET_PID" in os.environ:
        require("ray.scripts.scripts", lazy("_swarm_ray.stop", "install"))
        require("pyarrow.fs", lazy("_swarm_lead", "install"))
        require("ray.train", lazy("_swarm_lead", "install_train"))
    try:
        __import__("_swarm_hooks.listings")
        if os.environ.get("SWARM_ROOT"):
            __import__("_swarm_hooks.searches")
        if "SWARM_IN_PROGRAM" in os.environ:
            from _swarm_hooks import program

            program.install()
        elif "NNODES" in os.environ and "SWARM_GPUS_PER_NODE" in os.environ:
            # In an image without Ray, where the program may start a Ray of its own.
            from _swarm_hooks import program

            program.install_for_launchers()
    except Exception as error:
        stop(f"cannot prepare Python for this job: {error!r}")


if sys.hexversion >= 0x03070000:
    _install()
elif "SWARM_IN_PROGRAM" in os.environ and "NNODES" in os.environ and os.environ.get("SWARM_NODE_RANK") == "0":
    sys.stderr.write("swarm: before Python 3.7, accelerate and deepspeed get no multi-node flags, and --sync is off\n")
