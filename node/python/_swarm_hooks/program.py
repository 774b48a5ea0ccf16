"""Hooks for the job's program and its child processes. Ray's workers do without them."""

import os
import sys

from _swarm_hooks.finder import lazy, observe, require

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

# Ray's commands, its state API and its Jobs API connect without `ray.init`.
RAY_CLIENTS = ("ray.scripts.scripts", "ray.dashboard.modules.dashboard_sdk")


def install() -> None:
    env = os.environ
    has_mpi = "SWARM_MPI_HOSTS" in env
    in_mpi = has_mpi and ("PMI_RANK" in env or "OMPI_COMM_WORLD_RANK" in env)
    is_per_node = "SWARM_NODE_RANK" in env
    # Set if all members should join one training run, see `node/lease/work/rank-variables.ts`.
    is_joint = "NNODES" in env

    require("ray", _replace_init)
    if "SWARM_RAY_CPUS" in env:
        observe("ray._private.utils", lazy("_swarm_ray.init", "count_leased_cpus"))
    # For the dashboard of a cluster that the program starts.
    observe("ray.dashboard.modules.usage_stats.usage_stats_head", lazy("_swarm_ray.usage_stats", "disable"))
    for name in RAY_CLIENTS:
        require(name, _wait_for_ray)
    if has_mpi or is_per_node:
        require("jax._src.clusters", lazy("_swarm_ray.jax_cluster", "register"))
    if in_mpi:
        from _swarm_ray import mpi

        mpi.prepare()
    elif has_mpi:
        require("mpi4py.MPI", _report_missing_mpirun)
    if is_joint or (has_mpi and not is_per_node and not in_mpi):
        install_for_launchers()
    if is_joint and env.get("SWARM_SYNC"):
        from _swarm_sync import import_hooks

        for name, hook in import_hooks(env["SWARM_SYNC"]).items():
            require(name, hook)
    if (is_joint or in_mpi) and "SWARM_API" in env and env.get("SWARM_STEP_TIMES") != "0":
        observe("torch", lazy("_swarm_timing", "install"))


def install_for_launchers() -> None:
    from _swarm_ray import launchers

    # Read first, since a launcher for one machine removes it.
    is_joint = "NNODES" in os.environ
    # An embedded Python 3.7 has no `argv`.
    launchers.prepare(getattr(sys, "argv", [""]))
    require("accelerate.commands.launch", launchers.prepare_embedded_accelerate)
    if is_joint:
        require("torch.distributed.distributed_c10d", launchers.note_process_group)
    if is_joint and "SWARM_NODE_GPUS" in os.environ:
        require("torch.distributed.distributed_c10d", lazy("_swarm_ray.total", "check_process_group"))
        require("torch.utils.data.distributed", lazy("_swarm_ray.total", "check_sampler"))
        require("torch.distributed.distributed_c10d", lazy("_swarm_ray.first_barrier", "install"))


def _replace_init(ray: "Any") -> None:
    # A module of the job may have the same name.
    if hasattr(ray, "init") and hasattr(ray, "cluster_resources"):
        from _swarm_ray.init import in_job

        ray.init = in_job(ray)


def _wait_for_ray(_: object) -> None:
    from _swarm_ray.start import wait_if_early

    wait_if_early({})


def _report_missing_mpirun(_: object) -> None:
    from _swarm_ray import mpi

    mpi.report_missing_launcher()
