"""Prepares the start of torchrun from the job's environment, while Ray still starts.

`python _held.py PROGRAM ARG...` does the imports of the program, which takes torchrun more than a second of CPU time.
The program itself starts after a newline on standard input, and never if the input ends without one. After a `+`
instead, the rest of the input is the program's. Until then, no file of the job is run or read.
"""

import sys

# Python put the folder of this file here. `main` replaces it with the program's, as if that had been started directly.
sys.path.pop(0)

import ast
import importlib
import os
import runpy
import shutil


def do_imports(script):
    """Returns the error of an import that failed."""
    try:
        with open(script, "rb") as file:
            lines = ast.parse(file.read()).body
        for line in lines:
            if isinstance(line, ast.ImportFrom) and line.module is not None:
                importlib.import_module(line.module)
    except Exception as error:
        return error
    return None


def main():
    program = shutil.which(sys.argv[1])
    sys.argv = [program, *sys.argv[2:]]
    sys.path.insert(0, os.path.dirname(program))
    work = os.getcwd()
    os.chdir("/")
    error = do_imports(program)
    start = os.read(0, 1)
    if start not in (b"\n", b"+"):
        return
    if start == b"\n":
        with open(os.devnull) as nothing:
            os.dup2(nothing.fileno(), 0)
    os.chdir(work)
    if error is not None:
        raise error
    if "NNODES" in os.environ or "SWARM_MPI_HOSTS" in os.environ:
        from _swarm_ray import launchers

        launchers.prepare(sys.argv)
    runpy.run_path(program, run_name="__main__")


main()
