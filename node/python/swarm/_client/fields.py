"""The fields of a job as arguments of functions. Made from Swarm's table of fields by `npm run gen`."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Literal, TypedDict, Union

Text = Union[str, "os.PathLike[str]"]
Time = Union[str, timedelta]


class Fields(TypedDict, total=False):
    # name of the job (default: the program's)
    name: str
    # number of providers (default: 1)
    nodes: int
    # if providers are lost, continue with this many (default: all are needed)
    min_nodes: int
    # run the program once on every provider, as torchrun and other launchers need it (default: once in all)
    per_node: bool
    # GPUs per node: A100, A100,H100, A100:40GB, 24GB.., A100:40GB..80GB:2 (default: none, only the CPU)
    gpus: Union[str, int]
    # CPU cores per node (default: 1)
    cpus: float
    # memory per node, like 4GB (default: 1GB)
    memory: Text
    # region of the providers, like eu (default: any)
    region: str
    # highest price of a GPU hour (default: no limit)
    max_price: float
    # oldest NVIDIA driver, like 580; 0: any (default: what the requirements need)
    min_driver: str
    # CUDA version that the driver has to support, like 13.0 (default: any)
    min_cuda: str
    # least compute capability of the GPUs, like 8.0; 0: any (default: what the requirements need)
    min_compute: str
    # also accept GPUs that providers only claim to have, for tests
    accept_claimed: bool
    # what the program can reach: none or internet (default: none)
    egress: Literal["none", "internet"]
    # container image in which the program runs: a name like python:3.12, a file of `docker save`, or . to build the
    # folder's Dockerfile (default: the provider's own system)
    image: Text
    # packages of Debian 12 with the programs and libraries that providers lack, like ffmpeg,git (default: none)
    apt: str
    # file with the packages that the program needs beyond Ray and numpy; none: install nothing (default: the lock,
    # requirements.txt, … of the working directory)
    requirements: Text
    # extra of the project to install, as for `uv sync extra` (default: the smallest one that the program imports
    # from)
    extra: Union[Text, Sequence[Text]]
    # dependency group of the project to install, like dev (default: the smallest one that the program imports from)
    group: Union[Text, Sequence[Text]]
    # data set that the program finds in $SWARM_DATA/NAME: a file or folder, a model as hf:OWNER/MODEL, or the result
    # of an earlier job as job:NAME; a NAME alone is one from `swarm data list`
    data: Mapping[str, Union[Text, None]]
    # folder to send to the providers, without what .gitignore and .swarmignore name (default: the current folder, or
    # that of the file)
    working_dir: Text
    # variable for the program; one without a value takes it from this shell
    env: Mapping[str, Union[str, float, None]]
    # file with variables as K=V lines
    env_file: Union[Text, Sequence[Text]]
    # version of Ray, or none for a program without Ray, which starts sooner (default: any)
    ray: str
    # version of Python, like 3.12 (default: any)
    python: str
    # stop the job after this time (default: 24h)
    max_time: Time
    # expected running time, which helps to choose providers
    duration: Time
    # fast: done as soon as possible; cheap: for the least credits (default: fast)
    prefer: Literal["fast", "cheap"]
    # when the job should be done, like 18:00 or 3h: the cheapest provider that manages it is taken
    by: Time
    # name for runs whose speed can be compared (default: program and requirements)
    family: str
    # start only once this job has ended, and only if it ended well
    after: Union[Text, Sequence[Text]]
    # if all suitable providers are busy, keep asking for this long
    wait: Time
    # limit of a phase: bids (3s), prepare (as providers estimate), start (60s) or orphan (10m)
    timeouts: Mapping[str, Time]
    # how long the program may save its work when it is stopped (default: 30s)
    grace: Time
    # if the program fails, keep its sandbox for this long, so that you can look into it
    hold: Time
    # with min_nodes: give up after this many restarts in a row that got no further (default: 10)
    restarts: int
    # with min_nodes: let another provider take the place of one that holds up the others
    replace_slow: bool
    # how long providers keep a result that is not fetched (default: 7d)
    retention: Time
    # where the result goes: here; provider: it stays there for later jobs, which read it with data NAME=job:JOB; or
    # both (default: here)
    result: Literal["here", "provider", "both"]
    # folder for the results (default: swarm-results/NAME-TIME)
    output: Text
    # what is special about this run: `swarm job show` shows it, and the program has it in $SWARM_NOTE
    note: str
    # who is told when the job has ended: desktop, a web address like https://ntfy.sh/my-topic, a program with its
    # arguments, or none (default: the setting notify)
    notify: Union[Text, Sequence[Text]]
