"""Serves the GGUF model in `$SWARM_DATA/model` with `llama-server`, on one provider or split by layers over several.

    python llama_nodes.py NAME [FLAG…]

Flags are those of `llama-server`, such as `--ctx-size 16384`. Rank 0 runs it, and the other ranks run RPC servers.
"""

import importlib.util
import os
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

from gguf_adapter import adapter_for
from gguf_header import Header
from llama_build import Build
from llama_cache import LocalFiles, Source, model_files, seed_cache

import _swarm_watchdog as watchdog

# With the longest context of a model, requests can take more memory than its weights. `llama-split.ts` plans for this one.
CONTEXT = 8192
WORKER_EXITED = "this llama.cpp worker has exited"

RANK = int(os.environ.get("SWARM_NODE_RANK", 0))
ADDRESSES = os.environ.get("SWARM_NODE_IPS", "").split(",")
SPLIT_LAYERS = os.environ.get("SWARM_SPLIT_LAYERS")
# By itself, llama.cpp counts the cores of the machine, and not those of the lease.
THREADS = os.environ["OMP_NUM_THREADS"]


def layer_shares() -> list[int]:
    """Rank 0 comes last and gets the output layer, so that the logits do not cross the network."""
    if not SPLIT_LAYERS:
        return [1] * len(ADDRESSES)
    own, *others = map(int, SPLIT_LAYERS.split(","))
    return [*others, own + 1]


def weights_to_seed() -> Source | None:
    if SPLIT_LAYERS:
        from _swarm_weights import Weights

        return Weights("model")
    # The requirements of `--nodes` on CPUs, and a user's own, have no hash function.
    return LocalFiles() if importlib.util.find_spec("fnv_c") else None


def start_worker(build: Build, gpus: list[str]) -> subprocess.Popen[bytes]:
    # RPC has no authentication, so it listens only in the job's network.
    command = [build.program("rpc-server"), "--host", ADDRESSES[RANK], "--port", os.environ["MASTER_PORT"]]
    command += ["--threads", THREADS, "--device", ",".join(gpus) or "CPU"]
    environment = dict(build.environment)
    if RANK > 0 and (source := weights_to_seed()):
        environment["LLAMA_CACHE"] = seed_cache(source, layer_shares(), RANK - 1)
        command.append("--cache")
    # It prints a line for each connection, of which there are hundreds.
    worker = subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL)
    watchdog.watch_server(worker.pid)
    return worker


def wait_for_workers(build: Build, gpus: list[str]) -> list[str]:
    """Returns their endpoints. A download may take hours, so the deadline is the service's `--load-time`."""
    # A CPU can have a share only as an RPC device.
    own = None if gpus else start_worker(build, gpus)
    addresses = ADDRESSES[1:] + (ADDRESSES[:1] if own else [])
    port = int(os.environ["MASTER_PORT"])
    for address in addresses:
        while True:
            try:
                socket.create_connection((address, port), timeout=5).close()
                break
            except OSError:
                if own and own.poll() is not None:
                    sys.exit(WORKER_EXITED)
                time.sleep(0.2)
    return [f"{address}:{port}" for address in addresses]


def split_flags(endpoints: list[str], gpus: list[str], user_flags: list[str]) -> list[str]:
    each = max(1, len(gpus))
    devices = [f"RPC{number}" for number in range(len(endpoints) * each)] + gpus
    flags = ["--rpc", ",".join(endpoints)]
    if not {"--device", "-dev"} & set(user_flags):
        flags += ["--device", ",".join(devices)]
    # By itself, llama.cpp divides the layers by the memory of the machines, and not by that of the leases.
    shares = ",".join(str(share) for share in layer_shares() for _ in range(each))
    flags += ["--gpu-layers", "all", "--tensor-split", shares, "--fit", "off"]
    # Flash attention costs each request several round trips per remote layer, but a quantized V cache needs it.
    # A service with `--nodes` and its own context size may not have the memory to do without it.
    needs_it = {"--cache-type-v", "-ctv", *([] if SPLIT_LAYERS else ["--ctx-size", "-c"])}
    if not needs_it & set(user_flags):
        flags += ["--flash-attn", "off"]
    # The prompt cache would download the workers' KV caches.
    return [*flags, "--threads", "1", "--cache-ram", "0"]


def single_flags(gpus: list[str]) -> list[str]:
    # `--fit` keeps in RAM what the GPUs have no room for. By default, the prompt cache grows to 8 GiB.
    flags = ["--device", ",".join(gpus) or "none", "--fit", "on", "--threads", THREADS]
    flags += ["--cache-ram", os.environ.get("MODEL_CACHE_MIB", "0")]
    projectors = sorted(path for path in LocalFiles().files() if Path(path.lower()).match("*mmproj*.gguf"))
    return [*flags, "--mmproj", projectors[0]] if projectors else flags


def model_flags(name: str) -> list[str]:
    files = model_files(LocalFiles())
    if not files:
        sys.exit(f"{name} has no GGUF files, which llama.cpp needs")
    # The first part of a model in several files names the others.
    flags = ["--alias", name, "--model", files[0], "--ctx-size", str(CONTEXT)]
    header = Header(files[0])
    if header.embeds:
        # A text to embed has to fit into one batch.
        batch = str(min(CONTEXT, header.get("context_length") or CONTEXT))
        flags += ["--embedding", "--batch-size", batch, "--ubatch-size", batch]
    adapter = adapter_for(files)
    return [*flags, "--lora", str(adapter)] if adapter else flags


def main() -> None:
    name, *user_flags = sys.argv[1:]
    if ADDRESSES[1:]:
        watchdog.watch_program()
    build = Build()
    leased = int(os.environ.get("MODEL_GPUS", 0))
    if leased and os.environ.get("LLAMA_ON_CPU") == "1":
        print("LLAMA_ON_CPU is set, so the leased GPUs stay idle", flush=True)
        leased = 0
    gpus = build.gpus(leased) if leased else []
    if RANK > 0:
        code = start_worker(build, gpus).wait()
        if code == -signal.SIGKILL:
            # The job then names this member, even if the server's failure is reported first.
            signal.raise_signal(signal.SIGKILL)
        sys.exit(code or WORKER_EXITED)
    server = [build.program("llama-server"), "--host", "127.0.0.1", "--port", os.environ["PORT"], *model_flags(name)]
    server += split_flags(wait_for_workers(build, gpus), gpus, user_flags) if ADDRESSES[1:] else single_flags(gpus)
    os.execve(server[0], [*server, *user_flags], build.environment)


if __name__ == "__main__":
    main()
