"""Ray's log monitor, which brings the output of tasks to the program, as a fork of the launcher.

As a program of its own it would import Ray first. That takes most of a second of a core, just when the job's program and
its first worker import Ray too. The launcher makes the fork after its own import, when it has neither threads nor
connections nor anything of the job. The fork then waits for its command.
"""

import json
import multiprocessing
import os
import runpy
import signal
import sys


class LogMonitor:
    """Has the methods and attributes of `subprocess.Popen` that Ray uses."""

    def __init__(self):
        read_end, self._write_end = os.pipe()
        context = multiprocessing.get_context("fork")
        # Python ends a daemon together with this process.
        self._process = context.Process(target=self._wait, args=(read_end,), daemon=True)
        self._process.start()
        os.close(read_end)
        self.pid = self._process.pid
        self.terminate = self._process.terminate
        self.kill = self._process.kill

    def start(self, command):
        """Runs `command`, which is that of a Python script."""
        with os.fdopen(self._write_end, "w") as pipe:
            json.dump({"argv": command[2:], "env": dict(os.environ)}, pipe)

    def close(self):
        """Ends the process without a command."""
        os.close(self._write_end)

    @property
    def returncode(self):
        return self._process.exitcode

    def poll(self):
        return self.returncode

    def wait(self, timeout=None):
        self._process.join(timeout)
        return self.returncode

    def _wait(self, read_end):
        os.close(self._write_end)
        _prepare()
        with os.fdopen(read_end) as pipe:
            text = pipe.read()
        if text:
            _run(**json.loads(text))


def _prepare():
    """Does what Ray does before it starts a process."""
    from ray._private.utils import set_kill_on_parent_death_linux

    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
    set_kill_on_parent_death_linux()


def _run(argv, env):
    from ray._raylet import setproctitle

    nothing = os.open(os.devnull, os.O_WRONLY)
    for output in (1, 2):
        os.dup2(nothing, output)
    os.environ.clear()
    os.environ.update(env)
    setproctitle(" ".join(argv))
    sys.argv = argv
    runpy.run_path(argv[0], run_name="__main__")
