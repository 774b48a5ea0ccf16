"""Sends what a job would send, from a network namespace that ends with this process. `probe.ts` connects it to the host.

Answers the first line with its pid, and the second, JSON with the addresses, with what has not arrived.
"""

from __future__ import annotations

import ctypes
import json
import os
import select
import socket
import struct
import sys
import time

CLONE_NEWNET = 0x40000000
NETLINK_NETFILTER = 12
ETH_P_IP = 0x0800
HTTPS = 443
# The kernel delivers over a veth pair at once, so this time passes only if a packet was dropped.
WAIT_S = 1

Endpoint = tuple[str, int]


def attribute(kind: int, *parts: bytes) -> bytes:
    body = b"".join(parts)
    return struct.pack("HH", 4 + len(body), kind) + body + bytes(-len(body) % 4)


def direction(kind: int, source: Endpoint, target: Endpoint) -> bytes:
    """One direction of a UDP connection, as linux/netfilter/nfnetlink_conntrack.h defines it."""
    nested = 0x8000
    addresses = [attribute(1, socket.inet_aton(source[0])), attribute(2, socket.inet_aton(target[0]))]
    ports = [attribute(2, struct.pack("!H", source[1])), attribute(3, struct.pack("!H", target[1]))]
    protocol = attribute(1, bytes([socket.IPPROTO_UDP]))
    return attribute(kind | nested, attribute(1 | nested, *addresses), attribute(2 | nested, protocol, *ports))


def track(conntrack: socket.socket, job: Endpoint, server: Endpoint) -> bool:
    """Tells the host of a connection, so that an answer counts as established although nothing has left the host."""
    new_connection, request_ack_create = 0x0100, 0x0405
    timeout = attribute(7, struct.pack("!I", 30))
    body = struct.pack("BBH", socket.AF_INET, 0, 0) + direction(1, job, server) + direction(2, server, job) + timeout
    conntrack.send(struct.pack("IHHII", 16 + len(body), new_connection, request_ack_create, 1, 0) + body)
    return struct.unpack_from("i", conntrack.recv(4096), 16)[0] == 0


def datagram(source: Endpoint, target: Endpoint) -> bytes:
    """An empty UDP datagram with its IP header."""
    addresses = socket.inet_aton(source[0]) + socket.inet_aton(target[0])
    start = struct.pack("!BBHHHBB", 0x45, 0, 28, 0, 0, 64, socket.IPPROTO_UDP)
    checksum = -sum(struct.unpack("!9H", start + addresses)) % 0xFFFF
    return start + struct.pack("!H", checksum) + addresses + struct.pack("!HHHH", source[1], target[1], 8, 0)


def udp() -> socket.socket:
    return socket.socket(socket.AF_INET, socket.SOCK_DGRAM)


def main() -> None:
    # A socket stays in the namespace in which it was made.
    forwarder = udp()
    conntrack = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        return
    sys.stdin.readline()
    print(os.getpid(), flush=True)
    line = sys.stdin.readline()
    if not line:
        return
    plan = json.loads(line)
    server = (plan["server"], HTTPS)

    connection = socket.socket()
    connection.setblocking(False)
    # Should the host lose the rule that catches this packet, the first router discards it.
    connection.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, 2)
    connection.connect_ex(server)

    resolver, client = udp(), udp()
    forwarder.bind((plan["host"], plan["namesPort"]))
    resolver.sendto(b"?", (plan["host"], 53))
    awaited = {resolver: "names"}

    client.bind((plan["job"], 0))
    if track(conntrack, client.getsockname(), server):
        link = (plan["answerLink"], ETH_P_IP, 0, 0, bytes.fromhex(plan["answerMac"].replace(":", "")))
        socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM).sendto(datagram(server, client.getsockname()), link)
        awaited[client] = "answers"

    deadline = time.monotonic() + WAIT_S
    while awaited:
        ready, _, _ = select.select([forwarder, *awaited], [], [], max(0, deadline - time.monotonic()))
        if not ready:
            break
        for each in ready:
            if each is not forwarder:
                del awaited[each]
                continue
            try:
                forwarder.sendto(*forwarder.recvfrom(1))
            except PermissionError:
                pass  # The firewall drops the answer.
    connection.close()
    print(json.dumps(list(awaited.values())), flush=True)
    sys.stdin.read()


main()
