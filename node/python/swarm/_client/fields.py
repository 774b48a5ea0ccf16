"""The fields of a job as arguments of functions. Made from Swarm's table of fields by `npm run gen`."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Literal, TypedDict, Union

Text = Union[str, "os.PathLike[str]"]
Time = Union[str, timedelta]


class Fields(TypedDict, total=False):
    # job name (default: the program's name)
    name: str
    # number of providers (default: 1)
    nodes: int
    # autoscale a Ray job up to this many providers; nodes 1..8 sets both numbers (default: no autoscaling)
    max_nodes: int
    # number of GPUs in all, on as few providers as possible, instead of nodes; gpus selects their model and memory
    total_gpus: int
    # keep running after losing providers, as long as this many remain (default: all are required)
    min_nodes: int
    # run the program on every provider, as torchrun and similar launchers require (default: run it once)
    per_node: bool
    # for PyTorch DDP over slow links: compressed sends 4-bit gradients, local takes local steps and sends updates in
    # the background; both change the result, and imply per_node (default: plain DDP)
    sync: Literal["compressed", "local"]
    # the only directory that the providers of the job share; none gives each its own copy, and . refuses providers
    # that cannot share (default: the project and the home)
    shared: Union[Text, Sequence[Text]]
    # GPUs per node, like A100, A100:40GB, 24GB.. (at least 24 GB), A100:2 (two GPUs) or A100,H100 (either model); 0
    # or none for CPU only (default: none)
    gpus: Union[str, int]
    # CPU cores per node (default: 1)
    cpus: float
    # memory per node, like 4GB (default: 1GB)
    memory: Text
    # provider region, like eu (default: any)
    region: str
    # maximum price per GPU hour, in credits or like 0.50USD (default: no limit)
    max_price: Union[float, str]
    # minimum NVIDIA driver version, like 580; 0 accepts any (default: derived from the requirements)
    min_driver: str
    # CUDA version that the driver must support, like 13.0 (default: any)
    min_cuda: str
    # minimum GPU compute capability, like 8.0; 0 accepts any (default: derived from the requirements)
    min_compute: str
    # also accept fake GPUs that providers advertise for testing
    accept_claimed: bool
    # providers that may see the job: mine, friends, names of friends or members like anna,ben, attested, or anyone,
    # which shows strangers your paths (default: see `swarm only`)
    only: str
    # have providers delete the data, image, results, command and log after the job, and sign that they did
    forget: bool
    # what a provider's sandbox must guarantee: full, or some of network,memory,paths,user,files (default: any)
    isolation: str
    # outbound network access for the program: none or internet (default: none, except on providers that cannot block
    # it)
    egress: Literal["none", "internet"]
    # container image to run in: a name like python:3.12, an archive from `docker save`, or . to build the directory's
    # Dockerfile (default: the provider's own system)
    image: Text
    # Debian 12 packages to install, like ffmpeg,git (default: none)
    apt: str
    # file that lists the packages to install in addition to Ray and numpy; local takes those of your virtualenv or
    # conda environment, and none installs nothing (default: the lock file, requirements.txt, … in the working
    # directory)
    requirements: Union[Text, Sequence[Text]]
    # take no packages or versions from your virtualenv or conda environment
    ignore_local: bool
    # package to install in addition to the project's, like tqdm or numpy==2.1.0
    with_: Union[Text, Sequence[Text]]
    # extra of pyproject.toml to install (default: the smallest one that covers the imports)
    extra: Union[Text, Sequence[Text]]
    # project dependency group to install, like dev (default: the smallest one that covers the imports)
    group: Union[Text, Sequence[Text]]
    # stop or fail on every known difference from the local run (default: the strict setting, which is on)
    strict: bool
    # bash script that runs once on each provider before the program, like 'make'
    setup: Union[str, Sequence[str]]
    # file, directory or pattern that setup depends on; its result is reused when only other files change (default:
    # all uploaded files)
    setup_inputs: Union[Text, Sequence[Text]]
    # dataset to provide at $SWARM_DATA/NAME: a file or directory, a URL (s3://BUCKET/PREFIX, https://…), a model
    # (hf:OWNER/MODEL), or the result of an earlier job (job:NAME); NAME alone selects one from `swarm data list`
    data: Mapping[str, Union[Text, None]]
    # directory that the provider caches for your later jobs; none turns off the default (default: ~/.cache on your
    # own and friends' machines, except in maps and pipelines)
    volume: Union[Text, Sequence[Text]]
    # directory to upload to the providers, excluding files matched by .gitignore and .swarmignore; none uploads
    # nothing (default: the current directory, or the one that contains the YAML file)
    working_dir: Text
    # environment variable for the program; a name without a value copies it from this shell
    env: Mapping[str, Union[str, float, None]]
    # file of environment variables, one K=V per line
    env_file: Union[Text, Sequence[Text]]
    # Ray version, 2.52 or later, or none to run without a cluster, which starts faster (default: the project's, or
    # the provider's)
    ray: str
    # Python version, like 3.12 (default: the project's, or else the providers' own, usually 3.11)
    python: str
    # stop the job after this time (default: 24h)
    max_time: Time
    # stop the job before it costs more than this, like 5USD; a job that is billed by statement then runs on while
    # your node is offline (default: no limit)
    max_cost: Union[float, str]
    # expected run time, used to choose providers
    duration: Time
    # fast optimizes for the earliest finish, cheap for the lowest cost (default: fast)
    prefer: Literal["fast", "cheap"]
    # deadline, like 18:00 or 3h; selects the cheapest provider that can meet it
    by: Time
    # label that groups similar jobs for run time estimates (default: derived from the program and requirements)
    family: str
    # start only after this job has succeeded
    after: Union[Text, Sequence[Text]]
    # if all matching providers are busy, paused or outside their hours, stay queued for up to this long
    wait: Time
    # timeout for collecting bids (bids=3s), installing packages and transferring files (prepare, estimated by the
    # providers), starting the program (start=60s), or running while your node is offline (orphan=10m, longer with
    # friends); the values shown are the defaults
    timeouts: Mapping[str, Time]
    # grace period for the program to save its work when it is stopped (default: 30s)
    grace: Time
    # if the program fails, keep its sandbox for this long for debugging
    hold: Time
    # with min_nodes: fail after this many consecutive restarts without progress (default: 10)
    restarts: int
    # run at the project's local path with your $HOME (default: the in-place setting, which is on)
    in_place: bool
    # succeed even if files are known to be missing from the result
    accept_loss: bool
    # with min_nodes: automatically replace a provider that slows down the others (a straggler)
    replace_slow: bool
    # how long providers keep a result that has not been downloaded (default: 7d)
    retention: Time
    # where to store the result: here (download it), provider (keep it there for later jobs to read with data
    # NAME=job:JOB), or both (default: here)
    result: Literal["here", "provider", "both"]
    # directory for the results, or s3://BUCKET/PREFIX for a single job (default: swarm-results/NAME-TIME)
    output: Text
    # free-text note, shown by `swarm job show` and available to the program as $SWARM_NOTE
    note: str
    # where to send a notification when the job finishes: desktop, a webhook URL like https://ntfy.sh/my-topic, a
    # program with its arguments, or none (default: the notify setting)
    notify: Union[Text, Sequence[Text]]
