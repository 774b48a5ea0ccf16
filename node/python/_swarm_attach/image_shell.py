"""Serves one `swarm job exec` of a job with a container image.

It is loaded on the host, and then enters the image, which may have no Python. So `swarm job copy` does not start one there: the
process that would become it copies the files itself.
"""

import os
import sys
import traceback

import files
import session
import shell


def execute(program, argv, variables):
    if argv[2:3] != ["/swarm/_swarm_attach/files.py"]:
        os.execvpe(program, argv, variables)
    # A new program would close them. Among them is the other end of the input, which would never end.
    os.closerange(3, os.sysconf("SC_OPEN_MAX"))
    sys.argv = argv[2:]
    code = 0
    try:
        files.main()
        sys.stdout.flush()
    except SystemExit as end:
        code = end.code if isinstance(end.code, int) else 1
        print(end.code or "", file=sys.stderr)
    except Exception:
        traceback.print_exc()
        code = 1
    sys.stderr.flush()
    os._exit(code)


def main():
    session.execute = execute
    shell.main()
