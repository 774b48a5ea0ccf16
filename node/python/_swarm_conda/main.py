"""Runs one phase of the installation. Usage: main.py solve|install|pypi|pip|activate"""

import asyncio
import json
import os
import shutil
import subprocess
import sys
import textwrap
import urllib.request
from pathlib import Path

sys.path.append(str(Path(__file__).parent.parent))

from _swarm_conda import PYTHON, SCRATCH, Failure, Json
from _swarm_conda.activation import activated, program_variables
from _swarm_conda.cluster import join_cluster


def load_rattler(requirement: str) -> None:
    folder = SCRATCH / "rattler"
    if not folder.exists():
        uv = [f"{sys.prefix}/bin/uv", "pip", "install", "--no-config", "--no-cache", "--python", sys.executable]
        locked = ["--no-deps", "--require-hashes", "--target", str(folder), "-r", "-"]
        # The job's own settings for uv are not meant for this tool.
        env = {name: os.environ[name] for name in ("PATH", "UV_DEFAULT_INDEX", "UV_HTTP_TIMEOUT")}
        env["TMPDIR"] = str(SCRATCH)
        if subprocess.run([*uv, "--quiet", *locked], input=requirement, text=True, env=env).returncode != 0:
            raise Failure(
                "provider", "this provider cannot get py-rattler, which installs conda packages, from its index"
            )
    sys.path.append(str(folder))


def install_locked(job: Json) -> Json:
    """Installs the PyPI packages of `pixi.lock` with uv, as pixi does."""
    solution = job["solution"]
    env = {**activated(job), "TMPDIR": str(SCRATCH)}
    uv = [f"{sys.prefix}/bin/uv", "pip", "install", "--quiet", "--no-config", "--no-cache", "--no-deps"]
    uv += ["--python", str(PYTHON), *(f"--no-build-isolation-package={name}" for name in solution["unisolated"])]
    local = [("-e " if Path(each).is_dir() else "") + Path(each).as_uri() for each in solution["local"]]
    for lines, flags in ((solution["pypi"], ["--require-hashes"]), (local, [])):
        if not lines:
            continue
        command = [*uv, *flags, "-r", "-"]
        done = subprocess.run(command, input="\n".join(lines), env=env, stderr=subprocess.PIPE, errors="replace")
        print(done.stderr, end="")
        if done.returncode != 0:
            raise Failure("packages", f"uv: {done.stderr}")
    return {}


def install_pip_section(job: Json) -> Json:
    """Uses the environment's own pip, as conda does. Returns the versions that it chose."""
    env = {**activated(job), "TMPDIR": str(SCRATCH)}
    # Most of pixi's environments have no pip.
    pip = [sys.executable, "-m", "pip", "--python", str(PYTHON)] if "lock" in job else [str(PYTHON), "-m", "pip"]
    pip += ["--no-input", "--no-cache-dir"]

    def installed() -> set[str]:
        listing = [*pip, "list", "--format=freeze", "--exclude-editable"]
        return set(subprocess.check_output(listing, env=env, text=True).split())

    # The index at the job API includes those that the lines name.
    lines = [line for line in job["pip"] if not line.startswith(("-c ", "--index-url", "--extra-index-url"))]
    constraints = [line[3:] for line in job["pip"] if line.startswith("-c ")]
    # Lines with hashes leave no choice.
    if "lead" in job and not any("--hash" in line for line in lines):
        constraints += job["lead"]["pins"]
    (SCRATCH / "requirements.txt").write_text("\n".join(lines))
    (SCRATCH / "constraints.txt").write_text("\n".join(constraints))
    before = installed()
    files = ["-r", f"{SCRATCH}/requirements.txt", "-c", f"{SCRATCH}/constraints.txt"]
    done = subprocess.run([*pip, "install", "-q", *files], env=env, stderr=subprocess.PIPE, errors="replace")
    print(done.stderr, end="")
    if done.returncode != 0:
        errors = [line[7:] for line in done.stderr.splitlines() if line.lower().startswith("error: ")]
        reason = errors[-1] if errors else f"exit code {done.returncode}"
        raise Failure("provider" if "lead" in job else "packages", f"pip: {reason}")
    return {"pins": sorted(installed() - before)}


def run(phase: str, job: Json) -> Json:
    SCRATCH.mkdir(exist_ok=True)
    if phase == "pypi":
        return install_locked(job)
    if phase == "pip":
        return install_pip_section(job)
    if phase == "activate":
        changes = job["solution"].get("changes", [])
        result: Json = {"variables": program_variables(job), "differences": [], "changes": changes, "notes": []}
        if PYTHON.exists():
            join_cluster(job, result)
        shutil.rmtree(SCRATCH)
        return result
    load_rattler(job["rattler"])
    if phase == "solve" and "lock" in job:
        from _swarm_conda.pixi import read_lock

        return read_lock(job)
    from _swarm_conda import packages

    return asyncio.run(packages.solve(job) if phase == "solve" else packages.install(job))


def main(phase: str) -> int:
    url = f"{os.environ['SWARM_API']}/conda/{phase}"
    api = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        status, result = 0, run(phase, json.load(api.open(url)))
    except Failure as failure:
        status, result = 1, {"fault": failure.fault, "reason": textwrap.shorten(str(failure), 700)}
    api.open(url, json.dumps(result).encode())
    sys.stdout.flush()
    return status


if __name__ == "__main__":
    # rattler's threads may still call into Python while it shuts down.
    os._exit(main(sys.argv[1]))
