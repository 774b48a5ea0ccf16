"""Makes `ray.init` of a program that was written for a machine of its own connect to the job's cluster.

With the arguments of such a program, Ray would refuse to connect, or would look for a cluster where none is.
"""

import functools
import os
import sys
from types import ModuleType
from typing import Any

from _swarm_ray import start
from _swarm_ray.nodes import answers

# These say how large the machine's own cluster should be. The job's cluster has the size that was leased.
_SIZES = ("num_cpus", "num_gpus", "object_store_memory")
# Ray itself goes on for 20 s.
_CONNECT_TIMEOUT_S = 2
_THIS_MACHINE = ("localhost", "127.0.0.1", "::1", "0.0.0.0")


def in_job(ray):
    """Returns what replaces `ray.init` in the program of a job."""
    original = ray.init

    @functools.wraps(original)
    def init(address=None, **settings):
        if "RAY_JOB_CONFIG_JSON_ENV_VAR" in os.environ:
            _prepare_for_merge(settings)
        if "RAY_ADDRESS" not in os.environ:
            return original(address, **settings)
        start.wait_if_early(settings)
        address = _find_cluster(address)
        if address not in (None, "auto"):
            return original(address, **settings)
        sizes = {name: settings.pop(name) for name in _SIZES if settings.get(name) is not None}
        if root := os.environ.get("SWARM_ROOT"):
            # Without a PID namespace, Ray also sees the raylets of other members on this machine.
            settings.setdefault("_temp_dir", f"{root}/ray/t")
        context = original(address, **settings)
        if sizes:
            _compare(ray, sizes)
        return context

    return init


def count_leased_cpus(utils: Any) -> None:
    """For a cluster that the program starts. Ray would start a worker for each core of the provider."""
    utils.get_num_cpus = lambda *_, **__: int(os.environ["SWARM_RAY_CPUS"])


def _prepare_for_merge(settings: "dict[str, Any]") -> None:
    """Ray merges `runtime_env` with the job config of `driver.ts`. That step cannot copy modules, and drops the runtime
    environment of a `job_config`."""
    runtime_env = settings.get("runtime_env") or getattr(settings.get("job_config"), "runtime_env", None)
    if not runtime_env or not isinstance(runtime_env, dict):
        return
    if isinstance(modules := runtime_env.get("py_modules"), list):
        runtime_env = {**runtime_env, "py_modules": [_path_of(each) for each in modules]}
    settings["runtime_env"] = runtime_env


def _path_of(module: object) -> object:
    if not isinstance(module, ModuleType):
        return module
    # A namespace package lists a directory once for each time that its parent is on the module path.
    paths = set(getattr(module, "__path__", None) or [module.__file__])
    if len(paths) > 1:
        raise ValueError(f"py_modules cannot take {module.__name__}, which has several directories: pass the path of one")
    return paths.pop()


def _find_cluster(address):
    """Returns None for an address of this machine at which there is no cluster.

    Raises the same error as Ray if nothing answers at the address of another machine."""
    host, port = _host_and_port(address)
    if port is None or answers(host, port, _CONNECT_TIMEOUT_S):
        return address
    if host not in _THIS_MACHINE:
        raise ConnectionError(f"Failed to connect to Ray cluster at {address}")
    _say(f"no Ray cluster at {address}. Using the job's cluster, which `ray.init()` finds automatically.")
    return None


def _host_and_port(address):
    host, _, port = str(address).rpartition("://")[2].rpartition(":")
    return host.strip("[]"), int(port) if host and port.isdecimal() else None


def _compare(ray, sizes):
    """Says what the job has instead of what `ray.init` asked for."""
    asked = ", ".join(f"{name}={value}" for name, value in sizes.items())
    leased = ray.cluster_resources()
    cpus, gpus = (int(leased.get(name, 0)) for name in ("CPU", "GPU"))
    if sizes.get("num_gpus", 0) > 0 and gpus == 0:
        ray.shutdown()
        # Tasks that need a GPU would wait for ever.
        raise ValueError(f"ray.init({asked}) asks for GPUs, and this job has none: add `--gpus` to `swarm run`.")
    _say(f"ray.init({asked}) has no effect: the job uses its leased resources, {cpus} CPUs and {gpus} GPUs.")


def _say(text):
    print(f"swarm: {text}", file=sys.stderr, flush=True)
