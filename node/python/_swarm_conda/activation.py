"""The variables that `conda activate` sets."""

import json
import os
import re
import subprocess

from _swarm_conda import PREFIX, PYTHON, Failure, Json
from _swarm_conda.commands import install_commands

SOURCE_SCRIPTS = """
for swarm_script in "$CONDA_PREFIX"/etc/conda/activate.d/*.sh; do [ -f "$swarm_script" ] && . "$swarm_script"; done
"""
SHELL_VARIABLES = ("_", "SHLVL", "PWD", "OLDPWD")


def activated(job: Json, with_project: bool = True) -> dict[str, str]:
    """All variables of this process after activation, without Swarm's part of `PYTHONPATH`."""
    env = {name: value for name, value in os.environ.items() if name not in ("PYTHONPATH", "VIRTUAL_ENV")}
    own_name = job.get("name", str(PREFIX))
    base = install_commands(PREFIX, own_name)
    env["PATH"] = f"{base}/bin:{PREFIX}/bin:{env['PATH']}"
    env.update(CONDA_PREFIX=str(PREFIX), CONDA_DEFAULT_ENV=own_name, CONDA_SHLVL="1")
    env.setdefault("BASH_ENV", f"{base}/etc/profile.d/conda.sh")
    project = job["solution"].get("activation", {}) if with_project else {}
    declared = dict(project.get("variables", {}))
    for file in sorted(PREFIX.glob("etc/conda/env_vars.d/*")):
        declared.update(json.loads(file.read_text()))
    env.update({name: value for name, value in {**declared, **job["variables"]}.items() if name not in job["env"]})
    paths = [each["PYTHONPATH"] for each in (job["env"], job["variables"]) if "PYTHONPATH" in each]
    if paths:
        env["PYTHONPATH"] = ":".join(paths)
    script = f"{{ {SOURCE_SCRIPTS}{project.get('script', '')}\n}} >&2\n/usr/bin/env -0"
    done = subprocess.run(["bash", "-c", script], env=env, stdout=subprocess.PIPE)
    if not done.stdout:
        raise Failure("script", f"an activation script exited with {done.returncode}")
    return dict(pair.split("=", 1) for pair in os.fsdecode(done.stdout).split("\0") if pair)


def program_variables(job: Json) -> dict[str, str]:
    """What activation changes. It may extend a list that the user has set, but not replace her value."""
    own = job["env"]
    changed = {
        name: value
        for name, value in activated(job).items()
        if (value != os.environ.get(name) or name in job["variables"])
        and name not in SHELL_VARIABLES
        and name.isidentifier()
        and (name not in own or re.search(f"(^|[: ]){re.escape(own[name])}($|[: ])", value))
    }
    if not PYTHON.exists():
        return changed
    # uv would prefer the job's venv.
    return {**changed, "SWARM_PYTHON": str(PYTHON), **({"VIRTUAL_ENV": ""} if "VIRTUAL_ENV" in os.environ else {})}
