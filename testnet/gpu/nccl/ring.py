"""Makes an NCCL communicator with two ranks per provider, then sends data around a ring through NCCL's socket transport."""

import hashlib
import os
import signal
import socket
import sys
import time
from ctypes import Structure, addressof, byref, c_int, c_size_t, c_ubyte, c_void_p, create_string_buffer

from libnccl import Nccl

RANKS_PER_NODE = 2
HANDLE_BYTES = 128
MESSAGE_BYTES = 1 << 20
MESSAGES = 16
TIMEOUT_S = 180
POLL_S = 0.005


class Handle(Structure):
    """A communicator's unique id, or a listener's address."""

    _fields_ = [("bytes", c_ubyte * HANDLE_BYTES)]


class Rendezvous:
    """Exchanges handles through rank 0, as torch's store does."""

    def __init__(self, rank: int, size: int) -> None:
        self.rank, self.size = rank, size
        self._peers: list[socket.socket] = []
        port = int(os.environ["MASTER_PORT"])
        if rank == 0:
            with socket.create_server(("", port)) as server:
                self._peers = sorted((server.accept()[0] for _ in range(size - 1)), key=lambda peer: peer.recv(1))
        while not self._peers:
            try:
                self._peers = [socket.create_connection((os.environ["MASTER_ADDR"], port))]
            except OSError:
                time.sleep(0.1)
            else:
                self._peers[0].sendall(bytes([rank]))

    def gather(self, own: Handle) -> list[Handle]:
        if self.rank == 0:
            data = bytes(own) + b"".join(peer.recv(HANDLE_BYTES, socket.MSG_WAITALL) for peer in self._peers)
            for peer in self._peers:
                peer.sendall(data)
        else:
            self._peers[0].sendall(bytes(own))
            data = self._peers[0].recv(HANDLE_BYTES * self.size, socket.MSG_WAITALL)
        return [Handle.from_buffer_copy(data, HANDLE_BYTES * rank) for rank in range(self.size)]


class Ring:
    """Connections to the next rank and from the previous one."""

    def __init__(self, nccl: Nccl, ranks: Rendezvous) -> None:
        self._nccl, self._sender, self._receiver = nccl, c_void_p(), c_void_p()
        own, listener, unused = Handle(), c_void_p(), byref(c_void_p())
        nccl.call("ncclNetSocketListen", None, 0, byref(own), byref(listener))
        following = ranks.gather(own)[(ranks.rank + 1) % ranks.size]
        while not (self._sender and self._receiver):
            if not self._sender:
                nccl.call("ncclNetSocketConnect", None, 0, byref(following), byref(self._sender), unused)
            if not self._receiver:
                nccl.call("ncclNetSocketAccept", listener, byref(self._receiver), unused)
            time.sleep(POLL_S)

    def exchange(self, data: bytes) -> bytes:
        received, size = create_string_buffer(len(data)), c_size_t(len(data))
        send, receive, unused = c_void_p(), c_void_p(), byref(c_void_p())
        buffers, tags = byref(c_void_p(addressof(received))), byref(c_int())
        call = self._nccl.call
        call("ncclNetSocketIsend", self._sender, data, size, 0, None, None, byref(send))
        call("ncclNetSocketIrecv", self._receiver, 1, buffers, byref(size), tags, unused, unused, byref(receive))
        pending = [send, receive]
        while pending := [request for request in pending if not self._is_done(request)]:
            time.sleep(POLL_S)
        return received.raw

    def _is_done(self, request: c_void_p) -> bool:
        done = c_int()
        self._nccl.call("ncclNetSocketTest", request, byref(done), None)
        return bool(done)


def message(rank: int, number: int) -> bytes:
    return hashlib.shake_128(bytes([rank, number])).digest(MESSAGE_BYTES)


def run_rank(local_rank: int) -> None:
    signal.alarm(TIMEOUT_S)
    os.environ.update(LOCAL_RANK=str(local_rank), LOCAL_WORLD_SIZE=str(RANKS_PER_NODE))
    # NCCL would connect only at the first collective, and share host memory through the driver.
    os.environ.update(NCCL_RUNTIME_CONNECT="0", NCCL_CUMEM_HOST_ENABLE="0")
    rank = int(os.environ["SWARM_NODE_RANK"]) * RANKS_PER_NODE + local_rank
    ranks = Rendezvous(rank, int(os.environ["SWARM_NUM_NODES"]) * RANKS_PER_NODE)
    nccl, unique_id, communicator = Nccl(), Handle(), c_void_p()
    if rank == 0:
        nccl.call("ncclGetUniqueId", byref(unique_id))
    nccl.call("ncclCommInitRank", byref(communicator), ranks.size, ranks.gather(unique_id)[0], rank)
    ring = Ring(nccl, ranks)
    for number in range(MESSAGES):
        assert ring.exchange(message(rank, number)) == message((rank - 1) % ranks.size, number), "wrong data"
    # No rank closes its connections while another still reads.
    ranks.gather(Handle())
    nccl.call("ncclCommDestroy", communicator)
    sys.stdout.write(f"rank {rank}: data arrived intact\n")


if __name__ == "__main__":
    for index in range(RANKS_PER_NODE):
        if os.fork() == 0:
            run_rank(index)
            sys.exit()
    sys.exit(any(os.wait()[1] for _ in range(RANKS_PER_NODE)))
