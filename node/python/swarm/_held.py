"""Prepares the start of torchrun from the job's environment, while Ray still starts.

`python _held.py PROGRAM ARG...` does the imports of the program if it is a Python script, which takes torchrun more
than a second of CPU time. The program itself starts after a newline on standard input, and never if the input ends
without one. After a `+` instead, the rest of the input is the program's. Until then, no file of the job is run or read.
"""

import sys

# Python put the folder of this file here. `main` replaces it with the program's, as if that had been started directly.
sys.path.pop(0)

import ast
import importlib
import os
import runpy
import shutil
import signal


def do_imports(script):
    """Returns whether all imports succeeded. If not, the program has to start from scratch and report the error."""
    with open(script, "rb") as file:
        text = file.read()
    if b"python" not in text.partition(b"\n")[0]:
        return False
    try:
        for line in ast.parse(text).body:
            if isinstance(line, ast.ImportFrom) and line.module is not None:
                importlib.import_module(line.module)
    except Exception:
        return False
    return True


def replace_process(program):
    # Python ignores these two signals, and a program that it starts would inherit that.
    for name in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(name, signal.SIG_DFL)
    os.execv(program, sys.argv)


def main():
    program = shutil.which(sys.argv[1])
    sys.argv = [program, *sys.argv[2:]]
    sys.path.insert(0, os.path.dirname(program))
    work = os.getcwd()
    os.chdir("/")
    is_ready = do_imports(program)
    start = os.read(0, 1)
    if start not in (b"\n", b"+"):
        return
    if start == b"\n":
        with open(os.devnull) as nothing:
            os.dup2(nothing.fileno(), 0)
    os.chdir(work)
    if not is_ready:
        replace_process(program)
    if "NNODES" in os.environ or "SWARM_MPI_HOSTS" in os.environ:
        from _swarm_ray import launchers

        launchers.prepare(sys.argv)
    runpy.run_path(program, run_name="__main__")


main()
