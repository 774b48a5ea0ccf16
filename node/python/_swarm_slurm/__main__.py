"""The commands that a batch script finds on its PATH."""

from __future__ import annotations

import sys

from .allocation import Unsupported, expand_hosts, fail_job
from .sbatch import sbatch
from .srun import srun


def main(command: str, words: list[str]) -> int:
    if command == "sbatch":
        return sbatch(words)
    if command == "srun":
        return srun(words)
    if command == "scontrol" and words[:2] in (["show", "hostname"], ["show", "hostnames"]):
        print(*expand_hosts(words[2] if words[2:] else None), sep="\n")
        return 0
    if command == "scontrol" and words[:1] == ["show"]:
        sys.exit("scontrol: only `show hostnames` is available in Swarm")
    if command in ("conda", "mamba"):
        advice = "not available; pass --requirements environment.yml, and call programs directly"
        if {"run", "install", "create", "update"} & set(words[:2]):
            raise Unsupported(advice)
        sys.exit(f"{command}: {advice}")
    raise Unsupported("a job cannot submit or change jobs; chain them with swarm run --after")


try:
    sys.exit(main(sys.argv[1], sys.argv[2:]))
except (Unsupported, OSError, EOFError) as error:
    fail_job(f"{sys.argv[1]}: {str(error) or 'a node closed the connection'}")
    sys.exit(1)
