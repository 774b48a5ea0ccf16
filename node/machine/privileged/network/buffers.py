"""Gives the sockets of a running wireguard-go larger buffers.

Versions before 2023 keep the kernel's default, which holds about 90 packets. A burst of a few megabytes, such as the
gradients of a training step, overflows it. On two busy cores TCP sent every sixth packet again, and two members took
1.8 times as long to exchange 4 MB.

Its argument is the daemon's UAPI socket, which tells the daemon's pid. It runs as root and borrows the daemon's sockets
for the moment.
"""

import ctypes
import os
import socket
import struct
import sys

PIDFD_OPEN, PIDFD_GETFD = 434, 438
# Python has no names for these two. They exceed the host's limits (net.core.rmem_max), as root may.
SO_SNDBUFFORCE, SO_RCVBUFFORCE = 32, 33
# As in newer versions.
BUFFER_BYTES = 7 << 20

libc = ctypes.CDLL(None, use_errno=True)


def pid_behind(path):
    with socket.socket(socket.AF_UNIX) as client:
        client.connect(path)
        return struct.unpack("3i", client.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0]


def is_socket(pid, number):
    try:
        return os.readlink(f"/proc/{pid}/fd/{number}").startswith("socket:")
    except FileNotFoundError:
        return False


def enlarge(pid):
    process = libc.syscall(PIDFD_OPEN, pid, 0)
    for number in os.listdir(f"/proc/{pid}/fd"):
        fd = libc.syscall(PIDFD_GETFD, process, int(number), 0) if is_socket(pid, number) else -1
        if fd < 0:
            continue
        with socket.socket(fileno=fd) as one:
            if one.type == socket.SOCK_DGRAM and one.family != socket.AF_UNIX:
                for option in (SO_SNDBUFFORCE, SO_RCVBUFFORCE):
                    one.setsockopt(socket.SOL_SOCKET, option, BUFFER_BYTES)


enlarge(pid_behind(sys.argv[1]))
