"""Takes the solution from a `pixi.lock`. The requester has checked where its packages come from."""

import json
import shlex
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import rattler

from _swarm_conda import RAY_PYTHON, Failure, Json
from _swarm_conda.packages import check_machine
from _swarm_conda.pixi_manifest import Manifest
from _swarm_conda.pixi_stale import why_stale


def read_lock(job: Json) -> Json:
    path = Path(job["lock"]["path"]).resolve()
    subdir = str(rattler.Subdir.current())
    try:
        environment = rattler.LockFile.from_path(path).default_environment()
        platforms = sorted((each for each in environment.platforms() if str(each.subdir) == subdir), key=name_of)
        manifest = Manifest(path.parent, subdir)
    except Exception as error:
        raise Failure("packages", f"pixi.lock or its manifest cannot be read: {error}") from error
    if not platforms:
        raise Failure("provider", f"pixi.lock has no packages for {subdir}, which this provider runs")
    if len(platforms) > 1:
        raise Failure("packages", f"pixi.lock has several platforms for {subdir}: {', '.join(map(name_of, platforms))}")
    if job["usesRay"] and job["hasRay"] and job["lock"].get("python", RAY_PYTHON) != RAY_PYTHON:
        raise Failure(
            "packages", f"the program imports Ray, which runs on Python {RAY_PYTHON}, and pixi.lock has another Python"
        )
    conda = environment.conda_repodata_records_for_platform(platforms[0]) or []
    pypi = environment.pypi_packages_for_platform(platforms[0]) or []
    records = [{**json.loads(each.to_json()), "fn": unquote(each.file_name)} for each in conda]
    check_machine(records)

    changes = [f"no activation script {each}" for each in manifest.scripts if not (path.parent / each).exists()]
    try:
        if stale := why_stale(manifest, conda, pypi):
            changes.append(f"those of pixi.lock, which is out of date ({stale}): run `pixi lock`")
    except Exception as error:
        changes.append(f"those of pixi.lock, which may be out of date ({error})")
    local = [(path.parent / each.location).resolve() for each in pypi if "://" not in each.location]
    return {
        "records": records,
        "pypi": [requirement_of(each) for each in pypi if "://" in each.location],
        # A later step installs the working directory, and knows its version from git.
        "local": [str(each) for each in local if each != Path.cwd() or "SWARM_INSTALL_PROJECT" not in job["env"]],
        "unisolated": [each.name for each in pypi if manifest.builds_unisolated(each.name)],
        "activation": activation_of(manifest),
        "changes": [" ".join(each.split())[:300] for each in changes[-5:]],
    }


def name_of(platform: Any) -> str:
    return str(platform.name)


def requirement_of(package: Any) -> str:
    line = f"{package.name}=={package.version} --hash=sha256:{package.hashes.sha256.hex()}"
    return line if package.location.split("#")[0].endswith(".whl") else f"{line}\n--no-binary {package.name}"


def activation_of(manifest: Manifest) -> Json:
    """As in pixi, `activation.env` follows the scripts, and the shell expands its values."""
    scripts = [manifest.path.parent / each for each in manifest.scripts]
    lines = [f". {shlex.quote(str(each))}" for each in scripts if each.exists()]
    for name, value in manifest.variables.items():
        lines.append(f'export {name}="{value}"' if "$" in value else f"export {name}={shlex.quote(value)}")
    variables = {
        "CONDA_DEFAULT_ENV": manifest.name,
        "PIXI_ENVIRONMENT_NAME": "default",
        "PIXI_PROJECT_MANIFEST": str(manifest.path),
        "PIXI_PROJECT_NAME": manifest.name,
        "PIXI_PROJECT_ROOT": str(manifest.path.parent),
        "PIXI_PROJECT_VERSION": manifest.version,
    }
    return {"variables": variables, "script": "\n".join(lines)}
