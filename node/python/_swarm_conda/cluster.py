"""Lets the Python of a conda environment import `swarm` and the provider's Ray."""

import subprocess
import sysconfig
from importlib.metadata import distributions, version
from pathlib import Path

from _swarm_conda import PREFIX, PYTHON, RAY_PYTHON, Json

PROBE = "import sysconfig; print(sysconfig.get_python_version()); print(sysconfig.get_path('purelib'))"
# Otherwise every worker warns in six lines that conda's Python is a newer patch release than the cluster's.
QUIET_RAY = (
    "import logging; logging.getLogger('ray._private.utils')"
    ".addFilter(lambda record: not str(record.msg).startswith('Python patch version mismatch'))"
)
HOOKS = "import sys; sys.version_info >= (3, 7) and __import__('_swarm_hooks')"


def join_cluster(job: Json, result: Json) -> None:
    """Adds what the user has to know to the `differences` and `notes` of `result`."""
    minor, packages = subprocess.check_output([PYTHON, "-E", "-c", PROBE], cwd="/", text=True).split()
    managed = Path(sysconfig.get_path("purelib"))
    lines = [str(Path(__file__).parent.parent), HOOKS]
    if minor == RAY_PYTHON:
        # Ray and its dependencies come after the environment's own packages.
        lines.append(str(managed))
        if job["hasRay"]:
            lines.append(QUIET_RAY)
        own = next((each.version for each in distributions(name="ray", path=[packages])), None)
        if job["hasRay"] and own not in (None, version("ray")):
            first = PREFIX / "swarm-ray"
            first.mkdir()
            for name in ("ray", f"ray-{version('ray')}.dist-info"):
                (first / name).symlink_to(managed / name)
            lines.append(f"import sys; sys.path.insert(0, '{first}')")
            result["differences"].append(f"ray {version('ray')} instead of {own}")
    elif job["hasRay"]:
        result["notes"].append(
            f"the program cannot use Ray: its conda environment has Python {minor}, and the job's Ray cluster has "
            f"{RAY_PYTHON}. Add --python {RAY_PYTHON} to use Ray, or --ray none to start without it"
        )
    Path(packages, "zz-swarm.pth").write_text("\n".join(lines) + "\n")
