"""The process group that serves the script's own collectives. Unlike Gloo and NCCL, it outlives a member.

Results are exact while all ranks are present. After a loss, statistics are estimated from the survivors and named in the
summary, and whatever needs the lost rank's data fails.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import torch
import torch.distributed as dist

from ..codec import from_bytes, to_bytes
from ..notices import SyncError, refuse
from ..patching import call_site, callers, package_of
from .channel import Channel
from .dialing import CONTROL

if TYPE_CHECKING:
    from .session import Session

BACKEND = "swarm"
Tensors = Sequence[torch.Tensor]
_OPERATIONS = {
    "SUM": torch.add,
    "AVG": torch.add,
    "PRODUCT": torch.mul,
    "MIN": torch.minimum,
    "MAX": torch.maximum,
    "BAND": torch.bitwise_and,
    "BOR": torch.bitwise_or,
    "BXOR": torch.bitwise_xor,
}


def _done(result: object) -> dist.Work:
    future = torch.futures.Future()
    future.set_result(result)
    return torch._C._distributed_c10d._create_work_from_future(future)


def _operation(options: Any) -> str:
    """Python passes options, and DDP's own code a bare operation or nothing."""
    given = dist.ReduceOp.SUM if options is None else getattr(options, "reduceOp", options)
    return next((name for name in _OPERATIONS if given == getattr(dist.ReduceOp, name)), "") or refuse("PREMUL_SUM")


def _scaled(total: torch.Tensor, factor: float) -> torch.Tensor:
    return total * factor if total.is_floating_point() or total.is_complex() else (total.double() * factor).round()


def _flat(tensors: Tensors) -> torch.Tensor:
    return torch.cat([each.detach().reshape(-1) for each in tensors])


def _fill(outputs: Tensors, values: Tensors) -> None:
    for output, value in zip(outputs, values):
        if output.numel() != value.numel():
            raise SyncError(f"the ranks passed tensors of different sizes to the collective at {call_site()}")
        output.data.copy_(value.view(output.shape))


class _Receipt(dist.Work):  # type: ignore[misc]
    def __init__(self, receive: Callable[[], None]) -> None:
        super().__init__()
        self._receive = functools.cache(receive)

    def wait(self, timeout: object = None) -> bool:
        self._receive()
        return True

    is_completed = wait


class Group(dist.ProcessGroup):  # type: ignore[misc]
    def __init__(self, session: Session, name: str, ranks: list[int]) -> None:
        super().__init__(ranks.index(session.mesh.place.rank), len(ranks))
        self._session, self._name, self._ranks = session, name, ranks
        self._channel = Channel(session.mesh, f"group/{name}", CONTROL, ranks, session.training.wait)
        self._pairs: dict[str, Channel] = {}
        # Scripts and libraries choose their device by it.
        self.requested_backend = BACKEND

    def getBackendName(self) -> str:
        return BACKEND

    def getGroupName(self) -> str:
        """torch keeps the name in a group's backends, and this one has none."""
        return self._name

    # Older versions of torch do not call the method.
    group_name = property(getGroupName)

    def _exchange(self, kind: str, tensor: torch.Tensor, sends: bool = True) -> dict[int, torch.Tensor]:
        """The flat tensors of the ranks that are present, by their rank in this group."""
        if tensor.layout != torch.strided:
            refuse(f"{kind} of a sparse tensor")
        label = f"{kind} {tensor.dtype}".encode().ljust(40)
        parts = self._session.exchange(self._channel, (to_bytes(tensor) if sends else bytearray()) + label)
        for rank, part in parts.items():
            if not part.endswith(label):
                raise SyncError(f"rank {rank} called another collective than the {kind} at {call_site()}")
        return {self._ranks.index(rank): from_bytes(part[: -len(label)], tensor.dtype) for rank, part in parts.items()}

    def _require(self, kind: str, parts: dict[int, torch.Tensor], needed: Sequence[int]) -> list[torch.Tensor]:
        for each in needed:
            if each not in parts:
                raise SyncError(
                    f"the {kind} at {call_site()} needs the data of rank {self._ranks[each]}, which is gone"
                )
        return [parts[each] for each in needed]

    def _reduce(self, kind: str, tensor: torch.Tensor, options: Any) -> torch.Tensor:
        operation, parts = _operation(options), self._exchange(kind, tensor)
        if any(len(each) != tensor.numel() for each in parts.values()):
            raise SyncError(f"the ranks passed tensors of different sizes to the {kind} at {call_site()}")
        total = functools.reduce(_OPERATIONS[operation], parts.values())
        if len(parts) < self.size():
            how = "scaled up from" if operation == "SUM" else "computed from"
            self._session.summary.approximated(f"{kind} at {call_site()} was {how} the remaining ranks")
            total = _scaled(total, self.size() / len(parts)) if operation == "SUM" else total
        return total / len(parts) if operation == "AVG" else total

    def _gather(self, kind: str, tensor: torch.Tensor) -> list[torch.Tensor]:
        parts = self._exchange(kind, tensor)
        if len(parts) < self.size() and tensor.numel() == 1 and _gathers_statistic():
            self._session.summary.approximated(f"{kind} at {call_site()} used the mean of the remaining ranks")
            mean = _scaled(sum(parts.values()), 1 / len(parts)).to(tensor.dtype)
            return [parts.get(each, mean) for each in range(self.size())]
        return self._require(kind, parts, range(self.size()))

    def _all_to_all(self, inputs: Tensors) -> list[torch.Tensor]:
        return [self._gather("all_to_all", each) for each in inputs][self.rank()]

    def substitute(self, source: int) -> int:
        """For a broadcast of what every rank knows: the source, or the lowest rank if the source is gone."""
        present = self._exchange("broadcast", torch.empty(0))
        if source not in present:
            self._session.summary.approximated(f"broadcast at {call_site()} came from the lowest remaining rank")
        return source if source in present else min(present)

    def allreduce(self, tensors: Tensors, options: Any = None) -> dist.Work:
        _fill(tensors, [self._reduce("all_reduce", each, options) for each in tensors])
        return _done(tensors)

    def reduce(self, tensors: Tensors, options: Any) -> dist.Work:
        _fill(tensors if options.rootRank == self.rank() else [], [self._reduce("reduce", tensors[0], options)])
        return _done(tensors)

    def broadcast(self, tensors: Tensors, options: Any) -> dist.Work:
        source = options.rootRank
        parts = self._exchange("broadcast", tensors[0], source == self.rank())
        if source not in parts and _broadcasts_common_state():
            source = self.substitute(source)
            parts = self._exchange("broadcast", tensors[0], source == self.rank())
        _fill(tensors, self._require("broadcast", parts, [source]))
        return _done(tensors)

    def allgather(self, outputs: Sequence[Tensors], inputs: Tensors, options: Any = None) -> dist.Work:
        _fill(outputs[0], self._gather("all_gather", inputs[0]))
        return _done(outputs[0])

    def gather(self, outputs: Sequence[Tensors], inputs: Tensors, options: Any) -> dist.Work:
        _fill(outputs[0] if outputs else [], self._gather("gather", inputs[0]))
        return _done(inputs)

    def all_gather_single(self, output: torch.Tensor, tensor: torch.Tensor, options: Any = None) -> dist.Work:
        _fill([output], [_flat(self._gather("all_gather", tensor))])
        return _done([output])

    def scatter(self, outputs: Tensors, inputs: Sequence[Tensors], options: Any) -> dist.Work:
        parts = self._exchange("scatter", _flat(inputs[0]) if inputs else outputs[0], bool(inputs))
        _fill(outputs, [self._require("scatter", parts, [options.rootRank])[0].tensor_split(self.size())[self.rank()]])
        return _done(outputs)

    def reduce_scatter(self, outputs: Tensors, inputs: Sequence[Tensors], options: Any = None) -> dist.Work:
        total = self._reduce("reduce_scatter", _flat(inputs[0]), options)
        _fill(outputs, [total.split([each.numel() for each in inputs[0]])[self.rank()]])
        return _done(outputs)

    def reduce_scatter_single(self, output: torch.Tensor, tensor: torch.Tensor, options: Any = None) -> dist.Work:
        return self.reduce_scatter([output], [tensor.reshape(-1).tensor_split(self.size())], options)

    def alltoall(self, outputs: Tensors, inputs: Tensors, options: Any = None) -> dist.Work:
        _fill(outputs, self._all_to_all(inputs))
        return _done(outputs)

    def all_to_all_single(
        self, output: torch.Tensor, tensor: torch.Tensor, _: list[int], splits: list[int], options: Any = None
    ) -> dist.Work:
        _fill([output], [_flat(self._all_to_all(tensor.split(splits) if splits else tensor.tensor_split(self.size())))])
        return _done([output])

    def barrier(self, opts: Any = None) -> dist.Work:
        self._exchange("barrier", torch.empty(0))
        return _done([])

    def _pair(self, source: int, target: int, tag: int) -> Channel:
        session, name = self._session, f"group/{self._name}/{source}/{target}/{tag}"
        if session.mesh.place.replacement:
            raise SyncError(f"a replacement cannot take part in the send or recv at {call_site()}")
        other = self._ranks[target if source == self.rank() else source]
        return self._pairs.setdefault(name, Channel(session.mesh, name, CONTROL, [other], session.training.wait, 0))

    def send(self, tensors: Tensors, target: int, tag: int) -> dist.Work:
        self._pair(self.rank(), target, tag).post(to_bytes(tensors[0]), keep=False)
        return _done(tensors)

    def recv(self, tensors: Tensors, source: int, tag: int) -> dist.Work:
        channel = self._pair(source, self.rank(), tag)
        key = channel.next_key()
        parts = lambda: {
            self._ranks.index(rank): from_bytes(part, tensors[0].dtype) for rank, part in channel.collect(key).items()
        }
        return _Receipt(lambda: _fill(tensors, self._require("recv", parts(), [source])))

    def recv_anysource(self, *_: object) -> dist.Work:
        refuse("recv from any source", "Pass `src`, or use --sync compressed")

    allreduce_coalesced = allreduce
    # The names in older versions of torch.
    _allgather_base, _reduce_scatter_base, alltoall_base = all_gather_single, reduce_scatter_single, all_to_all_single


def _gathers_statistic() -> bool:
    """Outside of evaluation, the Trainer and TRL gather single numbers only to sum or average them."""
    frames = [each for each in callers() if package_of(each) != "accelerate"]
    is_library = bool(frames) and package_of(frames[0]) in ("transformers", "trl")
    return is_library and all(each.f_code.co_name != "evaluation_loop" for each in frames)


def _broadcasts_common_state() -> bool:
    """Accelerate's seed for shuffling, and Lightning's flag for SIGTERM."""
    return any(each.f_code.co_name in ("synchronize_rng_state", "_broadcast_sigterm_tensor") for each in callers())
