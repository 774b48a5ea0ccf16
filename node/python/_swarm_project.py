"""Installs the working directory into the job's venv with uv, see `node/lease/work/parts/preparation/project.ts`.

Its arguments are the paths of uv and of the venv's Python. It prints only why it failed.
"""

import os
import re
import subprocess
import sys
import tempfile
from typing import Any

import tomllib

sys.path.append(os.path.dirname(__file__))
from _swarm_root import ROOT

UV, PYTHON = sys.argv[1:]
# A conda environment takes the place of the venv.
PYTHON = os.environ.get("SWARM_PYTHON", PYTHON)
EDITABLE = ("--no-sources", "--no-deps", "--editable", ".")
VERSION_VARIABLE = re.compile(r"(SETUPTOOLS_SCM_PRETEND|PDM_BUILD_SCM|PBR)_VERSION|\w+_DYNAMIC_VERSIONING_BYPASS")
# These would give the project's version to every package that uv builds.
VERSIONS = {name: os.environ.pop(name) for name in list(os.environ) if VERSION_VARIABLE.fullmatch(name)}


def uv_pip(command: str, *args: str) -> str:
    # The project's settings for uv name indexes that the sandbox cannot reach.
    argv = [UV, "pip", command, "--no-config", "--python", PYTHON, *args]
    env = {**os.environ, **VERSIONS} if "." in args else None
    return subprocess.run(argv, env=env, check=True, capture_output=True, errors="replace").stdout


def build_system() -> dict[str, Any]:
    try:
        with open("pyproject.toml", "rb") as file:
            return dict(tomllib.load(file).get("build-system", {}))
    except FileNotFoundError:
        return {}


def install_without_isolation(requires: list[str], *flags: str) -> None:
    """Adds the build's requirements to the venv. They change none of its versions but that of setuptools."""
    with tempfile.NamedTemporaryFile("w", suffix=".txt") as constraints:
        constraints.write(uv_pip("list", "--format=freeze", "--exclude=setuptools"))
        constraints.flush()
        uv_pip("install", "--quiet", "--constraint", constraints.name, "--", *requires)
    uv_pip("install", "--quiet", "--no-build-isolation", *flags, *EDITABLE)


def install() -> None:
    system = build_system()
    requires = system.get("requires", ["setuptools"])
    # This backend builds again at each import, so its tools have to stay.
    if system.get("build-backend") == "mesonpy":
        return install_without_isolation([*requires, "ninja"], f"--config-setting=build-dir={ROOT}/ray/.meson-build")
    try:
        uv_pip("install", "--quiet", *EDITABLE)
    except subprocess.CalledProcessError as error:
        # Such as the `poetry.masonry.api` of older projects.
        if "no attribute 'build_editable'" in error.stderr:
            uv_pip("install", "--quiet", "--no-sources", "--no-deps", ".")
            return
        # Many a setup.py imports torch or NumPy without declaring it. In isolation, a build requirement without a wheel
        # gets the project's version, which uv rejects.
        if not re.search("ModuleNotFoundError|does not match given version", error.stderr):
            raise
        install_without_isolation([*requires, "wheel"])


# The program's module path would end the isolation of the build.
os.environ.pop("PYTHONPATH", None)
try:
    # On disk, since /tmp is a small part of the job's memory.
    with tempfile.TemporaryDirectory(prefix=".build-", dir=f"{ROOT}/ray", ignore_cleanup_errors=True) as scratch:
        # Files in ~/.cache would keep its volume from being mounted.
        os.environ.update(TMPDIR=scratch, UV_CACHE_DIR=f"{scratch}/uv")
        install()
except subprocess.CalledProcessError as failure:
    sys.exit(failure.stderr)
