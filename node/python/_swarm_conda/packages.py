"""Solves and installs conda packages with rattler, from the channel at the job API."""

import json
import os
import re
import subprocess
from typing import Any

import rattler
from rattler.exceptions import GatewayError, InstallerError, InvalidMatchSpecError, SolverError

from _swarm_conda import PREFIX, RAY_PYTHON, SCRATCH, Failure, Json
from _swarm_conda.activation import activated

CHANNEL = f"{os.environ['SWARM_API']}/conda-forge"
# By default rattler requests all packages at once, and the job API refuses requests that wait for long.
INSTALL_CONFIG = rattler.Config.from_toml("concurrency.downloads = 16")


async def solve(job: Json) -> Json:
    lead = job.get("lead")
    subdir = str(rattler.Subdir.current())
    if lead is not None and lead["subdir"] == subdir:
        check_machine(lead["records"])
        return lead
    try:
        if lead is None:
            records = await solve_for_ray(job)
        else:
            # Another architecture has other builds of the same versions.
            records = await solve_with(job, [f"{each['name']} =={each['version']}" for each in lead["records"]])
    except (SolverError, InvalidMatchSpecError) as error:
        print(error)
        raise Failure("packages" if lead is None else "provider", re.sub("[│├└─]", "", str(error))) from error
    except GatewayError as error:
        raise Failure("provider", f"this provider cannot read conda-forge: {error}") from error
    return {"subdir": subdir, "records": [{**json.loads(each.to_json()), "fn": each.file_name} for each in records]}


async def solve_for_ray(job: Json) -> Any:
    """Prefers the job's version of Python, because only that can use its Ray cluster."""
    abi = f"python_abi {RAY_PYTHON}.* *_cp{RAY_PYTHON.replace('.', '')}"
    try:
        return await solve_with(job, [f"python {RAY_PYTHON}.*", abi])
    except SolverError:
        records = await solve_with(job, [])
    if job["usesRay"] and job["hasRay"]:
        raise Failure(
            "packages", f"the program imports Ray, which runs on Python {RAY_PYTHON}, and the file needs another Python"
        )
    return records


async def solve_with(job: Json, constraints: list[str], sharded: bool = True) -> Any:
    config = rattler.SourceConfig(sharded_enabled=sharded)
    try:
        return await rattler.solve(
            [CHANNEL],
            [rattler.MatchSpec(spec) for spec in job["specs"]],
            gateway=rattler.Gateway(cache_dir=SCRATCH / "repodata", default_config=config),
            # Builds for the lead's own processor might not run on the other members.
            virtual_packages=[each for name, each in machine().items() if name != "__archspec" or job["members"] == 1],
            constraints=constraints,
            add_pip_as_python_dependency=True,
        )
    except GatewayError:
        if not sharded:
            raise
        # An index can name another server for its shards, which the sandbox cannot reach.
        return await solve_with(job, constraints, sharded=False)


def machine() -> dict[str, Any]:
    """The virtual packages, such as `__glibc` and `__cuda`."""
    found = rattler.VirtualPackage.detect(rattler.VirtualPackageOverrides.from_env())
    return {each.into_generic().name.normalized: each.into_generic() for each in found}


def check_machine(records: list[Json]) -> None:
    own = machine()
    for record in records:
        for spec in record.get("depends", []) + record.get("constrains", []):
            name = re.match(r"__\w+", spec)
            if name is None or (name[0] not in own and spec not in record.get("depends", [])):
                continue
            have = own.get(name[0])
            if have is None or not rattler.MatchSpec(spec).matches(
                rattler.PackageRecord(name[0], str(have.version), have.build_string, 0, "noarch")
            ):
                raise Failure("provider", f"the conda package {record['name']} needs {spec}, which this provider lacks")


def record_of(fields: Json) -> Any:
    file = SCRATCH / "index.json"
    file.write_text(json.dumps(fields))
    package = rattler.PackageRecord.from_index_json(file, fields.get("size"), fields.get("sha256"), fields.get("md5"))
    return rattler.RepoDataRecord(package, fields["fn"], f"{CHANNEL}/{fields['subdir']}/{fields['fn']}", CHANNEL)


async def install(job: Json) -> Json:
    records = [record_of(each) for each in job["solution"]["records"]]
    try:
        await rattler.install(
            records, PREFIX, cache_dir=SCRATCH / "packages", show_progress=False, config=INSTALL_CONFIG
        )
    except InstallerError as error:
        raise Failure("provider", f"this provider cannot install the conda packages: {error}") from error
    # rattler can run these too, but goes on if one fails.
    for record in rattler.PackageRecord.sort_topologically(records):
        run_link_script(job, record)
    return {}


def run_link_script(job: Json, record: Any) -> None:
    name = record.name.normalized
    script = PREFIX / "bin" / f".{name}-post-link.sh"
    if not script.exists():
        return
    about = {"PKG_NAME": name, "PKG_VERSION": str(record.version), "PKG_BUILDNUM": str(record.build_number)}
    code = subprocess.run(
        ["bash", script], cwd=PREFIX, env={**activated(job, with_project=False), **about, "PREFIX": str(PREFIX)}
    ).returncode
    if code != 0:
        raise Failure(
            "script", f"the post-link script of {name} exited with {code}; if it downloads files, add --egress internet"
        )
