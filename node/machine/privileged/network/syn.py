"""Holds back a job's connection attempts until the node knows whether the other member accepts them.

Runs in the job's network namespace. It prints each SYN that nftables logs, in hex. For each line
`MARK HEX` of its input, it sends that SYN again with the mark. Descriptor 3 is the node's listener.
"""

import errno
import socket
import struct
import sys
import threading
from collections.abc import Iterator

NETLINK_NETFILTER = 12
NFLOG_PACKET, NFLOG_CONFIG = 0x400, 0x401
REQUEST_WITH_ACK = 5
PAYLOAD = 9


def open_log(group: int) -> socket.socket:
    log = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
    log.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
    bind = struct.pack("HHB3x", 5, 1, 1)
    body = struct.pack("!BBH", socket.AF_INET, 0, group) + bind
    log.send(struct.pack("IHHII", 16 + len(body), NFLOG_CONFIG, REQUEST_WITH_ACK, 0, 0) + body)
    (code,) = struct.unpack_from("i", log.recv(4096), 16)
    if code != 0:
        raise OSError(-code, "cannot read the packet log of nftables")
    return log


def records(data: bytes, header: str, wanted: int) -> Iterator[bytes]:
    """The bodies of netlink messages or attributes of one type."""
    while data:
        length, kind = struct.unpack_from(header, data)
        if kind == wanted:
            yield data[struct.calcsize(header) : length]
        data = data[(length + 3) & ~3 :]


def print_syns(log: socket.socket) -> None:
    while True:
        try:
            data = log.recv(1 << 17)
        except OSError as error:
            # TCP repeats the SYNs that did not fit.
            if error.errno == errno.ENOBUFS:
                continue
            raise
        for message in records(data, "IH14x", NFLOG_PACKET):
            for packet in records(message, "HH", PAYLOAD):
                print(packet.hex(), flush=True)


def with_checksum(packet: bytes) -> bytes:
    """Loopback leaves TCP's checksum unfinished."""
    start = (packet[0] & 15) * 4
    before, after = packet[start : start + 16], packet[start + 18 :]
    summed = packet[12:20] + struct.pack("!HH", socket.IPPROTO_TCP, len(packet) - start) + before + after
    checksum = -int.from_bytes(summed + bytes(len(summed) % 2), "big") % 0xFFFF
    return packet[:start] + before + struct.pack("!H", checksum) + after


def main() -> None:
    with socket.socket(fileno=3) as listener:
        listener.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
        listener.listen(4096)
    raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
    log = open_log(int(sys.argv[1]))
    print("ready", flush=True)
    threading.Thread(target=print_syns, args=(log,), daemon=True).start()
    for line in sys.stdin:
        mark, text = line.split()
        packet = bytes.fromhex(text)
        raw.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, int(mark))
        try:
            raw.sendto(with_checksum(packet), (socket.inet_ntoa(packet[16:20]), 0))
        except OSError:
            # The member has left meanwhile.
            continue


if __name__ == "__main__":
    main()
