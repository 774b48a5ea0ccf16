"""Runs a member's part of the shared directories, as the job's user, until it is killed.

Its input is one line of JSON, see `Settings`, and then one command on each line, see `follow_commands`.
"""

from __future__ import annotations

import json
import os
import signal
import socket
import sys
import threading
import time
from typing import NamedTuple

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from _swarm_shared.directory import Directory
from _swarm_shared.events import report
from _swarm_shared.holder import Holder
from _swarm_shared.kernel import Kernel
from _swarm_shared.mount import Mount
from _swarm_shared.network import Network, member_at
from _swarm_shared.open_files import OpenFiles
from _swarm_shared.roots import Roots
from _swarm_shared.sequencer import Sequencer
from _swarm_shared.threads import LOCK, in_background


class Settings(NamedTuple):
    # The shared directories, and those in them that stay with each member.
    folders: list[str]
    private: list[str]
    # The addresses of this member, the lead, and all that began the job.
    own: str
    lead: str
    members: list[str]
    port: int
    secret: str
    fuse_socket: str
    # Whether the lead has the content of all files, so that other members may leave.
    keeps_on_lead: bool
    may_grow: bool
    # Whether this member joins a running job.
    is_added: bool


class Member:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        own, lead = member_at(settings.own), member_at(settings.lead)
        members = list(map(member_at, settings.members))
        roots = Roots(settings.folders, settings.private)
        self._network = Network(own, lead, settings.port, settings.secret.encode(), self._on_lost)
        self._holder = Holder(self._network, roots)
        self._directory = Directory(self._network, roots, self._holder, lead if settings.keeps_on_lead else own)
        self._files = OpenFiles(self._directory)
        self._sequencer = Sequencer(self._network, roots, self._holder, members, settings.may_grow) if own == lead else None
        self._network.listen()
        with LOCK:
            # With a connection, this member notices when the other has ended.
            for member in members if own == lead else [lead]:
                self._network.call(member, Network.ping)
            if settings.is_added:
                self._network.call(lead, Sequencer.join).result()
        in_background(self._clean_up)

    def mount(self) -> None:
        """The node mounts the directories in their order, and sends the device of each."""
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(self._settings.fuse_socket)
            listener.listen()
            report("listening")
            for root in self._settings.folders:
                with listener.accept()[0] as sender:
                    user, [device], *_ = socket.recv_fds(sender, 16, 1)
                kernel = Kernel(device, int(user))
                with LOCK:
                    kernel.serve(Mount(kernel, root, self._directory, self._files))
                kernel.is_ready.wait()
        os.unlink(self._settings.fuse_socket)
        report("ready")

    def follow_commands(self) -> None:
        for line in sys.stdin:
            command, *addresses = line.split()
            if command == "stopping":
                in_background(self._network.drop_silent_members)
            elif command == "check":
                in_background(self._check)
            elif command == "lost":
                with LOCK:
                    self._network.drop(member_at(addresses[0]))

    def _check(self) -> None:
        """The lead's program may end while a Ray actor on another member has written to a file that it keeps open."""
        with LOCK:
            members = self._sequencer.members if self._sequencer else [self._network.own]
            calls = [self._network.call(member, OpenFiles.finish) for member in members]
            for call in calls:
                call.wait()
            # A member that is lost has no say.
            if all(call.error or call.result() for call in calls):
                return report("checked")
        return report("broken", "a write has failed")

    def _on_lost(self, member: int) -> None:
        self._holder.close_all(member)
        if member == self._network.lead:
            report("leadLost")
        elif not self._settings.keeps_on_lead:
            report("memberLost")

    def _clean_up(self) -> None:
        while True:
            time.sleep(1)
            with LOCK:
                self._holder.release_old_pins()
                self._files.end_idle_appends()


def has_folder(folder: str) -> bool:
    try:
        if os.path.realpath(folder) == folder:
            os.makedirs(folder, exist_ok=True)
            return True
    except (FileExistsError, NotADirectoryError):
        pass
    report("refused", f"{folder} is a file or leads through a link; give --shared a real directory")
    return False


def on_crash(crash: threading.ExceptHookArgs) -> None:
    sys.excepthook(crash.exc_type, crash.exc_value or crash.exc_type(), crash.exc_traceback)
    report("broken", repr(crash.exc_value))
    os._exit(1)


def main() -> None:
    # Slurm signals every process, and the program needs the directory to save its work.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    threading.excepthook = on_crash
    # By this name, backups do not pause it, and `pkill python` spares it.
    with open("/proc/self/comm", "w") as name:
        name.write("swarm-shared")
    settings = Settings(**json.loads(sys.stdin.readline()))
    try:
        if all(map(has_folder, settings.folders)):
            # The kernel applies the program's own.
            os.umask(0)
            member = Member(settings)
            member.mount()
            member.follow_commands()
    except OSError as error:
        report("broken", str(error))


if __name__ == "__main__":
    main()
