"""Compares the `pip` or `uv` field of a runtime environment with the job's packages."""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Iterator
from pathlib import Path
from string import Template
from typing import Any
from urllib.parse import urlsplit

from packaging.requirements import InvalidRequirement, Requirement

from _swarm_check import Check, Demand, JobPython
from _swarm_ray.nodes import answers
from _swarm_root import localized

INCLUDE = re.compile(r"(-r|--requirement|-c|--constraint)[\s=]*(?!.*://)(.+)")
# Options that say only where and how packages are found.
NEUTRAL = re.compile(r"-[if]|--(index|extra-index|find-links|no-|only-binary|pre|require-hashes|trusted-host|use-)")
REINSTALLS = re.compile(r"(^|\s)(-[UIP]|--(upgrade|force-reinstall|reinstall|ignore-installed))")
LOCAL_SOURCE = re.compile(r"""file:|(^|@|(^|\s)-[efi]|editable|find.links|index(.url)?)[\s="'\[]*[/~]""", re.I | re.M)
REPLACES_INDEX = re.compile(r"(^|\s)-i|no.index|default.index|(?<!extra.)index.url", re.I)
DEFAULT_INDEX = "https://pypi.org/simple"
CONFIG_FILES = {
    "pip": ("/etc/pip.conf", "/etc/xdg/pip/pip.conf", "~/.pip/pip.conf", "~/.config/pip/pip.conf", "$VENV/pip.conf"),
    "uv": ("/etc/uv/uv.toml", "~/.config/uv/uv.toml"),
}
PORTS = {"http": 80, "https": 443, "ssh": 22}
CONNECT_TIMEOUT_S = 5


def needs_installer(installer: str, runtime_env: dict[str, Any]) -> bool:
    """Whether Ray has to install something. Raises an error that names the `--with` to add if it could not.

    Ray itself would copy the whole venv and wait for the index, three times over, before it fails.
    """
    field = runtime_env[installer]
    env = {**os.environ, **runtime_env.get("env_vars", {})}
    lines = list(_read("\n".join(field["packages"]), Path(), env))
    options = " ".join(field.get("pip_install_options") or field.get("uv_pip_install_options") or [])
    python = shlex.split(localized(runtime_env.get("py_executable", ""))) or [sys.executable]
    missing, unknown = _compare(lines, Check({}, JobPython(python)))
    if not (missing or unknown or REINSTALLS.search(options)):
        return False
    settings = [*(line for line, _ in lines), Template(options).safe_substitute(env), *_settings(installer, env)]
    if _has_source("\n".join(settings)):
        return True
    if not (missing or unknown):
        return False
    flags = " ".join(f"--with {shlex.quote(each)}" for each in [*missing, *unknown])
    remove = f" Then remove {', '.join(unknown)} from runtime_env." if unknown else ""
    raise RuntimeError(
        f'runtime_env["{installer}"] needs packages or versions that this job lacks, and it reaches no package index. '
        f"Add `{flags}` to `swarm run`.{remove}"
    )


def _read(text: str, folder: Path, env: dict[str, str], is_constraint: bool = False) -> Iterator[tuple[str, bool]]:
    """Yields the lines of a requirements file and of those that it includes, and whether each is only a constraint."""
    for raw in text.replace("\\\n", " ").splitlines():
        line = Template(re.sub(r"(^|\s)(#.*|--hash[\s=]\S+)", "", raw)).safe_substitute(env).strip()
        if include := INCLUDE.fullmatch(line):
            file = folder / include[2].strip("\"'")
            yield from _read(file.read_text("utf-8-sig"), file.parent, env, include[1] in ("-c", "--constraint"))
        elif line:
            yield line, is_constraint


def _compare(lines: list[tuple[str, bool]], check: Check) -> tuple[list[str], list[str]]:
    """Returns the unmet requirements, and the URLs and paths, which no installed version is known to equal."""
    demands: list[Demand] = []
    constraints: list[Demand] = []
    unknown: list[str] = []
    for line, is_constraint in lines:
        try:
            requirement = Requirement(line)
        except InvalidRequirement:
            unknown += [] if NEUTRAL.match(line) else [re.sub(r"^(-e|--editable)[\s=]*", "", line)]
            continue
        if not check.python.applies(requirement):
            continue
        requirement.marker = None
        if requirement.url:
            unknown.append(line)
        else:
            (constraints if is_constraint else demands).append(Demand(requirement, ""))
    required = check.required_by(demands) if constraints else set()
    demands += [each for each in constraints if each.name in required]
    return [str(each.requirement) for each in demands if not all(map(check.is_met, check.with_extras([each])))], unknown


def _settings(installer: str, env: dict[str, str]) -> Iterator[str]:
    prefix = f"{installer.upper()}_"
    for name, value in env.items():
        if value and (name.startswith(prefix) or name.lower() in ("http_proxy", "https_proxy", "all_proxy")):
            yield f"{name}={value}" if name.startswith(prefix) or "://" in value else f"http://{value}"
    chosen = env.get(f"{prefix}CONFIG_FILE", "")
    for name in () if chosen == os.devnull else (chosen, *CONFIG_FILES[installer]):
        path = os.path.expanduser(name.replace("$VENV", str(Path(sys.executable).parents[1])))
        if os.path.isfile(path) and os.access(path, os.R_OK):
            yield re.sub(r"(?m)^\s*[#;].*", "", Path(path).read_text(errors="replace"))


def _has_source(settings: str) -> bool:
    """Whether the installer has local files, or reaches one of its servers. The sandbox does not tell: a weak one has
    the host's network, with or without internet."""
    if LOCAL_SOURCE.search(settings):
        return True
    urls = re.findall(r"""\w+://[^\s"']+""", settings) + ([] if REPLACES_INDEX.search(settings) else [DEFAULT_INDEX])
    servers = {(url.hostname, url.port or PORTS.get(url.scheme, 443)) for url in map(urlsplit, urls)}
    return any(answers(host, port, CONNECT_TIMEOUT_S) for host, port in servers)
