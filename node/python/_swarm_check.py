"""Compares the packages of the job's Python with what its project declares, see `node/lease/environment/check/`.

It reads `Declarations` from $SWARM_DECLARED, and prints its findings as one line of JSON. It runs in the managed
environment and reads only metadata, so nothing that the job has installed can break it.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from importlib.metadata import Distribution, distributions
from pathlib import Path
from typing import Any

from packaging.requirements import InvalidRequirement, Requirement
from packaging.utils import canonicalize_name
from packaging.version import InvalidVersion

# The job's Python can be another one, such as an old one from conda.
PROBE = "import sys; print('\\n' + repr(list(sys.version_info[:3]))); print('\\0'.join(sys.path))"


@dataclass(frozen=True)
class Demand:
    requirement: Requirement
    origin: str
    # Only a package from git, a URL or a path meets it.
    is_direct: bool = False
    # It is only reported if it is not met.
    is_advisory: bool = False

    @property
    def name(self) -> str:
        return canonicalize_name(self.requirement.name)


def header(package: Distribution, name: str) -> str:
    """Parsing all of a package's metadata, which includes its README, would take half of the check's time."""
    head = (package.read_text("METADATA") or "").partition("\n\n")[0]
    found = re.search(rf"^{name}: (\S+)$", head, re.MULTILINE)
    return found[1] if found else package.metadata[name]


class JobPython:
    """The interpreter that the program gets, and its packages."""

    def __init__(self, command: Iterable[str] = ("python",)) -> None:
        env = {name: value for name, value in os.environ.items() if name != "SWARM_IN_PROGRAM"}
        output = subprocess.check_output([*command, "-c", PROBE], env=env, cwd="/", encoding="utf8", errors="replace")
        numbers, path = output.splitlines()[-2:]
        self.version = ".".join(map(str, json.loads(numbers)))
        self.path = [each for each in path.split("\0") if each]
        self.markers = {"python_version": self.version.rpartition(".")[0], "python_full_version": self.version}
        self.markers["implementation_version"] = self.version

    @cache  # noqa: B019
    def find(self, name: str) -> Distribution | None:
        return next((each for each in distributions(name=name, path=self.path) if header(each, "Name")), None)

    def direct(self) -> Iterator[tuple[Distribution, str]]:
        """The packages that come from no index, with their addresses."""
        for each in distributions(path=self.path):
            if text := each.read_text("direct_url.json"):
                yield each, json.loads(text).get("url", "")

    def applies(self, requirement: Requirement, extra: str = "") -> bool:
        return requirement.marker is None or requirement.marker.evaluate({**self.markers, "extra": extra})


class Check:
    def __init__(self, declared: dict[str, Any], python: JobPython) -> None:
        self.declared = declared
        self.python = python
        self.overridden = set(declared.get("overridden", []))
        self.local_versions = declared.get("local", {}).get("versions", {})
        self.notes: list[str] = []
        self.project = next((each for each, url in python.direct() if url == Path.cwd().as_uri()), None)

    def differences(self) -> list[str]:
        demands = self.with_extras([*self.listed("requirements"), *self.listed("direct"), *self.computed()])
        if constraints := list(self.listed("constraints")):
            required = self.required_by(demands)
            demands += [each for each in constraints if each.name in required]
        unmet: dict[str, list[Demand]] = {}
        for demand in [*demands, *self.missed_alternatives(), *self.missing_unnamed(demands)]:
            if not self.is_met(demand) and not self.is_as_local(demand.name):
                unmet.setdefault(demand.name, []).append(demand)
        differences: list[str] = []
        for name, each in unmet.items():
            is_advisory = all(demand.is_advisory for demand in each)
            (self.notes if is_advisory else differences).append(self.describe(name, each))
        return differences

    def is_as_local(self, name: str) -> bool:
        package = self.python.find(name)
        version = "" if package is None else header(package, "Version").partition("+")[0]
        return bool(self.local_versions.get(name) == version)

    def parsed(self, lines: Iterable[str], origin: str, extras: Iterable[str] = ("",)) -> Iterator[Requirement]:
        """The requirements that apply to this machine."""
        for line in lines:
            try:
                requirement = Requirement(line)
                if any(self.python.applies(requirement, extra) for extra in extras):
                    yield requirement
            except (InvalidRequirement, ValueError):
                self.notes.append(f"{line.partition('@')[0]} ({origin}) could not be checked: it is not valid")

    def listed(self, kind: str) -> Iterator[Demand]:
        for file in self.declared.get("files", []):
            for requirement in self.parsed(file.get(kind, []), file["from"]):
                yield Demand(requirement, file["from"], kind in ("direct", "unnamed"), file.get("isAdvisory", False))

    def missed_alternatives(self) -> Iterator[Demand]:
        for file in self.declared.get("files", []):
            for lines in file.get("alternatives", []):
                demands = [Demand(each, file["from"]) for each in self.parsed(lines, file["from"])]
                if not any(map(self.is_met, demands)):
                    yield from demands

    def computed(self) -> list[Demand]:
        """What the project's build has reported."""
        computed = self.declared.get("computed")
        if computed is None:
            return []
        if self.project is None:
            self.notes.append(f"{computed['from']} could not be checked: the project itself is not installed")
            return []
        found = self.parsed(self.project.requires or [], computed["from"], ["", *computed["extras"]])
        demands = [Demand(each, computed["from"], is_direct=each.url is not None) for each in found]
        return [each for each in demands if each.name not in self.overridden]

    def with_extras(self, demands: list[Demand]) -> list[Demand]:
        """Adds what their extras require. The list grows while it is worked off."""
        seen: set[tuple[str, str]] = set()
        for demand in demands:
            package = self.python.find(demand.name)
            for extra in sorted(demand.requirement.extras):
                if package is None or (demand.name, extra) in seen:
                    continue
                seen.add((demand.name, extra))
                origin = f"{demand.name}[{extra}] in {demand.origin}"
                lines = [line for line in package.requires or [] if "extra" in line.partition(";")[2]]
                required = self.parsed(lines, origin, [extra])
                found = [Demand(each, origin, is_advisory=demand.is_advisory) for each in required]
                demands += [each for each in found if each.name not in self.overridden]
        return demands

    def required_by(self, demands: list[Demand]) -> set[str]:
        """Providers have further packages, to which the project's constraints do not apply."""
        queue = [each.requirement for each in demands]
        seen: set[tuple[str, frozenset[str]]] = set()
        for requirement in queue:
            name = canonicalize_name(requirement.name)
            key, package = (name, frozenset(requirement.extras)), self.python.find(name)
            if package is not None and key not in seen:
                seen.add(key)
                queue += self.parsed(package.requires or [], name, ["", *requirement.extras])
        return {name for name, _ in seen}

    def missing_unnamed(self, named: list[Demand]) -> list[Demand]:
        """A repository's package can have any name, so each one that nothing else explains counts for one."""
        unnamed = list(self.listed("unnamed"))
        explained = {each.name for each in named if each.is_direct} | {each.name for each in unnamed}
        others = {
            canonicalize_name(each.name) for each, url in self.python.direct() if url != Path.cwd().as_uri()
        } - explained
        return [each for each in unnamed if not self.is_met(each)][len(others) :]

    def is_met(self, demand: Demand) -> bool:
        package = self.python.find(demand.name)
        if package is None or (demand.is_direct and not package.read_text("direct_url.json")):
            return False
        specifier = demand.requirement.specifier
        try:
            return not specifier or specifier.contains(header(package, "Version"), prereleases=True)
        except InvalidVersion:
            return False

    def describe(self, name: str, demands: list[Demand]) -> str:
        package = self.python.find(name)
        if package is None:
            return f"no {name} ({', '.join(dict.fromkeys(each.origin for each in demands))})"
        wanted = [
            f"{'the one from its own source' if each.is_direct else name + str(each.requirement.specifier)} ({each.origin})"
            for each in demands
        ]
        return f"{name} {package.version} instead of {', '.join(dict.fromkeys(wanted))}"


def main() -> None:
    declared = json.loads(os.environ.pop("SWARM_DECLARED"))
    python = JobPython()
    check = Check(declared, python)
    findings = {"differences": check.differences(), "python": python.version, "hasProject": check.project is not None}
    findings["notes"] = list(dict.fromkeys(check.notes))
    if check.project is not None and "computed" in declared:
        findings["requiresPython"] = check.project.metadata["Requires-Python"] or ""
    json.dump(findings, sys.stdout)


if __name__ == "__main__":
    main()
