"""Runs the batch script on the first node, while all nodes wait for srun's tasks."""

from __future__ import annotations

import argparse
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from _swarm_root import ROOT

from .agent import CONNECT_S, Agent, connect, signal_tasks
from .allocation import HOSTS, STATE, Unsupported, fail_job, file_name, job_variables, stop_marker
from .processes import adopt_orphans, follow, later, send_signal, stop, stopped_exit_code

# Without Swarm's defaults for it, mpirun takes its ranks from Slurm's variables and starts them with srun.
MPI_PLACEMENT = r"SWARM_MPI_HOSTS|HYDRA_(HOST_FILE|LAUNCHER.*)|(OMPI|PRTE)_MCA_(plm.*|ras|rmaps.*|.*_hostfile)"
# Slurm checks time limits this often.
CHECK_S = 30


def sbatch(words: list[str]) -> int:
    if STATE in os.environ:
        raise Unsupported("a job cannot submit jobs; chain them with swarm run --after")
    parser = argparse.ArgumentParser("sbatch")
    for name in ("--output", "--error", "--input", "--seconds", "--signal"):
        parser.add_argument(name)
    parser.add_argument("script", nargs=argparse.REMAINDER)
    options = parser.parse_args(words)
    if options.seconds:
        os.environ["SLURM_JOB_END_TIME"] = str(int(time.time() + float(options.seconds)))
    node = int(os.environ.get("SWARM_NODE_RANK", 0))
    with tempfile.TemporaryDirectory(prefix=".swarm-slurm-", dir=f"{ROOT}/tmp") as state:
        os.environ.update({**job_variables(), STATE: state})
        for name in [name for name in os.environ if re.fullmatch(MPI_PLACEMENT, name)]:
            del os.environ[name]
        install_commands(Path(state, "bin"))
        Path(state, "environment").write_text(json.dumps(dict(os.environ)))
        agent = Agent(node)
        try:
            code = serve(agent) if node else run_script(options, agent)
        finally:
            del os.environ[STATE]
            for process in list(agent.running):
                send_signal(process, signal.SIGKILL)
        failure = Path(state, "failure")
        if code == 0 and failure.exists():
            print(f"the script did not run as it would in Slurm: {failure.read_text()}", file=sys.stderr)
            return 1
        return code


def serve(agent: Agent) -> int:
    """Swarm ends the job if the first node is lost."""

    def terminate(*_: object) -> None:
        stop_job(agent)
        agent.wait_for_tasks()
        sys.exit(stopped_exit_code())

    signal.signal(signal.SIGTERM, terminate)
    agent.finished.wait()
    return 0


def stop_job(agent: Agent, script: subprocess.Popen[bytes] | None = None) -> None:
    stop_marker().touch()
    adopt_orphans()
    if script is not None:
        stop(script, kill_after_s=None)
    for task in list(agent.running):
        stop(task, kill_after_s=None)


def install_commands(folder: Path) -> None:
    # The script may replace PYTHONPATH.
    start = f"import sys; sys.path.append({str(Path(__file__).parent.parent)!r}); import _swarm_slurm.__main__"
    python = shlex.join([sys.executable, "-IS", "-c", start])
    commands = {name: f'exec {python} {name} "$@"' for name in ("srun", "sbatch", "salloc", "scancel", "scontrol")}
    absent = dict.fromkeys(("module", "ml", "activate"), ":")
    for name in ("conda", "mamba"):
        absent[name] = f'case $1 in activate|deactivate|init|shell.*) ;; *) exec {python} {name} "$@";; esac'
    commands.update({name: line for name, line in absent.items() if not shutil.which(name)})
    folder.mkdir()
    for name, line in commands.items():
        (folder / name).write_text(f"#!/bin/sh\n{line}\n")
        (folder / name).chmod(0o755)
    os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"


def interpreter(script: str) -> list[str]:
    if not os.path.isfile(script):
        raise Unsupported(f"{script} was not uploaded; remove it from .gitignore and .swarmignore")
    with open(script, "rb") as file:
        program, *rest = os.fsdecode(file.readline()[2:]).strip().split(None, 1)
    if program.endswith("sh"):
        # A login shell would replace the job's PATH.
        rest = [
            word if word.startswith("--") else word.replace("l", "") for word in rest if word not in ("-l", "--login")
        ]
    return [program, *rest]


def log_file(pattern: str) -> Path:
    path = Path(file_name(pattern, os.environ))
    if str(path) == os.devnull:
        return path
    # The cluster's own directories do not exist here.
    path = Path(path.name) if path.is_absolute() or ".." in path.parts else path
    path.parent.mkdir(parents=True, exist_ok=True)
    if os.environ.get("SLURM_OPEN_MODE") != "a":
        path.write_bytes(b"")
    return path


def schedule_signal(option: str, script: subprocess.Popen[bytes]) -> None:
    """The option is `[B:]NUMBER@SECONDS`."""
    number, before_s = map(int, option.removeprefix("B:").split("@"))
    left_s = int(os.environ["SLURM_JOB_END_TIME"]) - time.time()
    # A signal that is due at the start would kill the program before it has a handler.
    delay_s = left_s - before_s if left_s > before_s else min(CHECK_S, left_s / 2)
    if option.startswith("B:"):
        later(delay_s, lambda: script.send_signal(number))
    else:
        later(delay_s, lambda: signal_tasks(range(len(HOSTS)), number))


def run_script(options: argparse.Namespace, agent: Agent) -> int:
    # A map keeps no stderr of successful pieces.
    output = options.output or ("slurm-%A_%a.out" if "SLURM_ARRAY_JOB_ID" in os.environ else os.devnull)
    with ExitStack() as stack:
        for node in range(1, len(HOSTS)):
            stack.callback(stack.enter_context(connect(node, CONNECT_S)).send, "finish")
        files = [stack.enter_context(log_file(name).open("ab")) for name in (output, options.error or output)]
        process = subprocess.Popen(
            [*interpreter(options.script[0]), *options.script],
            stdin=stack.enter_context(open(file_name(options.input or os.devnull, os.environ), "rb")),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            start_new_session=True,
        )

        def write(stream: int, data: bytes) -> None:
            for file in (files[stream - 1], (sys.stdout, sys.stderr)[stream - 1].buffer):
                file.write(data)
                file.flush()

        def expire() -> None:
            fail_job(f"the array task reached its time limit of {options.seconds} s; raise it with --max-time")
            stop(process)

        signal.signal(signal.SIGTERM, lambda *_: stop_job(agent, process))
        if options.seconds:
            later(float(options.seconds), expire)
        if options.signal:
            schedule_signal(options.signal, process)
        code = follow(process, write)
        # Tasks may use the job's grace period to save their work.
        if stop_marker().exists():
            agent.wait_for_tasks()
            return code and stopped_exit_code()
        return code
