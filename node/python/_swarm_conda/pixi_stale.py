"""Compares `pixi.lock` with its manifest. The lock has no hash of it, so pixi too follows the dependencies."""

import json
import re
from typing import Any

import rattler
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from _swarm_conda.pixi_manifest import Manifest, read_toml


def why_stale(manifest: Manifest, records: list[Any], packages: list[Any]) -> str:
    """Empty if the lock has what the manifest asks for, and nothing else."""
    conda = {each.name.normalized: each for each in records}
    for spec in manifest.conda:
        if name_in(spec) not in conda or not rattler.MatchSpec(spec).matches(conda[name_in(spec)]):
            return f"it lacks {spec.removesuffix(' *')}"
    unused = dict(conda)
    specs = list(manifest.conda)
    while specs:
        if (record := unused.pop(name_in(specs.pop()), None)) is not None:
            specs += record.depends
    if unused:
        return f"nothing needs {', '.join(sorted(unused)[:5])}"
    return why_pypi_stale(manifest, conda, {each.name: each for each in packages})


def why_pypi_stale(manifest: Manifest, conda: dict[str, Any], pypi: dict[str, Any]) -> str:
    from_conda = {name: record for record in conda.values() for name in pypi_names(record)}
    python = str(conda["python"].version) if "python" in conda else "0"
    markers = {"python_full_version": python, "python_version": ".".join(python.split(".")[:2])}
    wanted = [(line, "") for line in manifest.pypi]
    seen: set[tuple[str, str]] = set()
    while wanted:
        line, extra = wanted.pop()
        need = Requirement(line)
        if need.marker is not None and not need.marker.evaluate({**markers, "extra": extra}):
            continue
        name = canonicalize_name(need.name)
        have = pypi.get(name, from_conda.get(name))
        has_any_version = manifest.overrides(name) or (name in pypi and "://" not in pypi[name].location)
        if have is None or not (has_any_version or need.specifier.contains(str(have.version), prereleases=True)):
            return f"it lacks {name}{need.specifier}"
        for extra in ("", *need.extras):
            if name in pypi and (name, extra) not in seen:
                seen.add((name, extra))
                wanted += [(each, extra) for each in requirements_of(manifest, have, extra)]
    unused = sorted(name for name in pypi if (name, "") not in seen)
    return f"nothing needs {', '.join(unused[:5])}" if unused else ""


def requirements_of(manifest: Manifest, package: Any, extra: str) -> list[str]:
    """Those of a local package may have changed since it was locked."""
    file = manifest.path.parent / package.location / "pyproject.toml"
    project = read_toml(file).get("project", {}) if "://" not in package.location and file.exists() else {}
    if not project or {"dependencies", "optional-dependencies"} & set(project.get("dynamic", [])):
        return list(package.requires_dist)
    optional = {canonicalize_name(name): lines for name, lines in project.get("optional-dependencies", {}).items()}
    return [*project.get("dependencies", []), *optional.get(canonicalize_name(extra), [])]


def pypi_names(record: Any) -> list[str]:
    purls = json.loads(record.to_json()).get("purls", [record.name.normalized])
    return [canonicalize_name(name_in(each.removeprefix("pkg:pypi/"))) for each in purls]


def name_in(spec: str) -> str:
    return re.split(r"[^\w.-]", spec)[0].lower()
