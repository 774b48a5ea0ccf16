"""What pixi's manifest declares for the default environment on one platform."""

import json
from pathlib import Path

import tomllib
from packaging.utils import canonicalize_name

from _swarm_conda import Json


class Manifest:
    def __init__(self, root: Path, subdir: str) -> None:
        self.path = root / "pixi.toml" if (root / "pixi.toml").exists() else root / "pyproject.toml"
        content = read_toml(self.path)
        pyproject, pixi = ({}, content) if self.path.name == "pixi.toml" else (content, content["tool"]["pixi"])
        project = pyproject.get("project", {})
        workspace = {**project, **pixi.get("project", {}), **pixi.get("workspace", {})}
        self.name: str = workspace.get("name", root.name)
        self.version: str = workspace.get("version", "NO_VERSION_SPECIFIED")
        self.conda: list[str] = []
        self.pypi: list[str] = []
        self.scripts: list[str] = []
        self.variables: dict[str, str] = {}
        self.pypi_options: list[Json] = [workspace.get("pypi-options", {})]

        environment = pixi.get("environments", {}).get("default", [])
        if isinstance(environment, list):
            environment = {"features": environment}
        if not environment.get("no-default-feature"):
            self.add_feature(pixi, subdir)
            self.pypi += project.get("dependencies", [])
            if pyproject and not any(spec.startswith("python ") for spec in self.conda):
                self.conda.append(f"python {project.get('requires-python', '*').replace('==', '=')}")
        # The first feature's variables win, and its scripts run first.
        for name in reversed(environment.get("features", [])):
            self.add_feature(pixi.get("feature", {}).get(name, {}), subdir)
            self.pypi += project.get("optional-dependencies", {}).get(name, []) + group_of(pyproject, name)

    def add_feature(self, feature: Json, subdir: str) -> None:
        """A later target replaces what an earlier one says about the same package or variable, and its scripts."""
        targets = [table for name, table in feature.get("target", {}).items() if name in ("unix", "linux", subdir)]
        conda: Json = {}
        pypi: Json = {}
        scripts: list[str] = []
        for table in (feature, *targets):
            for kind in ("dependencies", "host-dependencies", "build-dependencies"):
                conda.update(table.get(kind, {}))
            pypi.update(table.get("pypi-dependencies", {}))
            scripts = table.get("activation", {}).get("scripts", scripts)
            self.variables.update(table.get("activation", {}).get("env", {}))
        self.scripts = scripts + self.scripts
        self.pypi_options.append(feature.get("pypi-options", {}))
        for name, spec in tables(conda).items():
            self.conda.append(f"{name} {spec.get('version', '*')} {spec.get('build', '')}".strip())
        for name, spec in tables(pypi).items():
            marker = f"; {spec['env-markers']}" if "env-markers" in spec else ""
            self.pypi.append(f"{name}[{','.join(spec.get('extras', []))}]{spec.get('version', '').lstrip('*')}{marker}")

    def builds_unisolated(self, name: str) -> bool:
        settings = [each.get("no-build-isolation") or [] for each in self.pypi_options]
        return any(each is True or name in map(canonicalize_name, each) for each in settings)

    def overrides(self, name: str) -> bool:
        return any(name in map(canonicalize_name, each.get("dependency-overrides", {})) for each in self.pypi_options)


def read_toml(path: Path) -> Json:
    data = path.read_bytes()
    return dict(tomllib.loads(data.decode(json.detect_encoding(data))))


def tables(specs: Json) -> dict[str, Json]:
    return {name: {"version": spec} if isinstance(spec, str) else spec for name, spec in specs.items()}


def group_of(pyproject: Json, name: str) -> list[str]:
    return [
        line
        for each in pyproject.get("dependency-groups", {}).get(name, [])
        for line in ([each] if isinstance(each, str) else group_of(pyproject, each["include-group"]))
    ]
