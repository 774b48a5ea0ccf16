"""`large_call.py swarm|ssh BYTES`: calls a function on another machine, with an argument of random bytes."""

import os
import pickle
import subprocess
import sys


def through_swarm(argument: bytes) -> int:
    import swarm

    @swarm.job(ray="none", cpus=1, memory="1500MB")
    def length(value: bytes) -> int:
        return len(value)

    return int(length(argument))


def through_ssh(argument: bytes) -> int:
    program = "python3 -c 'import pickle, sys; print(len(pickle.load(sys.stdin.buffer)))'"
    ssh = [*os.environ["RSYNC_RSH"].split(), os.environ["BENCH_HOST"]]
    return int(subprocess.check_output([*ssh, program], input=pickle.dumps(argument)))


call = through_swarm if sys.argv[1] == "swarm" else through_ssh
size = int(sys.argv[2])
assert call(os.urandom(size)) == size
