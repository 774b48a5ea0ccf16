"""Lets the program of a job run as if it had been started on a machine of its own.

Python runs this module first of all, because its folder is on the `PYTHONPATH` of the program. Ray and torch are
imported only if the program does so.
"""

import os
import sys

from _swarm_startup import run_next_sitecustomize


def _replace_init(ray):
    # A module of the job may have the same name.
    if hasattr(ray, "init") and hasattr(ray, "cluster_resources"):
        from _swarm_ray.init import in_job

        ray.init = in_job(ray)


def _watch_training(optimizer):
    from _swarm_ray import trainings

    trainings.watch(optimizer)


def _register_cluster(clusters):
    from _swarm_ray import jax_cluster

    jax_cluster.register(clusters)


def _with_step_times(earlier_hook):
    def hook(torch):
        if earlier_hook is not None:
            earlier_hook(torch)
        try:
            from _swarm_timing import hooks
        except Exception:
            # This torch or Python is too old, or the job has its own module of that name.
            return
        hooks.install()

    return hook


def _report_missing_mpirun(_):
    from _swarm_ray import mpi

    mpi.report_missing_launcher()


class _Finder:
    """Calls functions with modules that have been imported."""

    def __init__(self, on_import):
        self._on_import = on_import

    def find_spec(self, name, path=None, target=None):
        if name not in self._on_import:
            return None
        others = (finder for finder in sys.meta_path if finder is not self and hasattr(finder, "find_spec"))
        spec = next(filter(None, (finder.find_spec(name, path, target) for finder in others)), None)
        if hasattr(getattr(spec, "loader", None), "exec_module"):
            self._wrap(spec.loader, self._on_import[name])
        return spec

    def _wrap(self, loader, on_import):
        execute = loader.exec_module

        def exec_module(module):
            execute(module)
            on_import(module)

        loader.exec_module = exec_module


_on_import = {"ray": _replace_init}
if "SWARM_MPI_HOSTS" in os.environ or "SWARM_NODE_RANK" in os.environ:
    _on_import["jax._src.clusters"] = _register_cluster
_in_mpi = "PMI_RANK" in os.environ or "OMPI_COMM_WORLD_RANK" in os.environ
_on_one_of_several = "SWARM_MPI_HOSTS" in os.environ and "SWARM_NODE_RANK" not in os.environ and not _in_mpi
if "SWARM_MPI_HOSTS" in os.environ and _in_mpi:
    from _swarm_ray import mpi

    mpi.prepare()
elif "SWARM_MPI_HOSTS" in os.environ:
    _on_import["mpi4py.MPI"] = _report_missing_mpirun
if "NNODES" in os.environ or _on_one_of_several:
    from _swarm_ray import launchers

    # A program's own Python may be older than 3.10.
    launchers.prepare(sys.argv, getattr(sys, "orig_argv", ()))
    _on_import["accelerate.commands.launch"] = launchers.prepare_embedded_accelerate
# Set if all members of the job should make one training (`node/lease/work/rank-variables.ts`).
if "NNODES" in os.environ:
    _on_import["torch.optim.optimizer"] = _watch_training
    _on_import["torch.distributed.distributed_c10d"] = launchers.note_process_group
if os.environ.get("SWARM_SYNC") and "NNODES" in os.environ:
    from _swarm_sync import import_hooks

    _on_import.update(import_hooks(os.environ["SWARM_SYNC"]))
_is_rank = "NNODES" in os.environ or ("SWARM_MPI_HOSTS" in os.environ and _in_mpi)
if _is_rank and "SWARM_API" in os.environ and os.environ.get("SWARM_STEP_TIMES") != "0":
    _on_import["torch"] = _with_step_times(_on_import.get("torch"))
# Its finder must come after this one, or the two would call each other.
__import__("_swarm_hooks")
sys.meta_path.insert(0, _Finder(_on_import))
run_next_sitecustomize(__file__)
