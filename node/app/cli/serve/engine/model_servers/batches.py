"""Computes what several requests want at one time, which takes little longer than for one of them."""

import asyncio
from collections.abc import Callable, Sequence
from typing import Generic, TypeVar

Item = TypeVar("Item")
Result = TypeVar("Result")


class Wanted(Generic[Item, Result]):
    """The items of a request, the last one first, and the results so far."""

    def __init__(self, items: Sequence[Item], order: Sequence[int]) -> None:
        self.left = [(place, items[place]) for place in reversed(order)]
        self.results: dict[int, Result] = {}
        self.size = len(items)
        self.done: asyncio.Future[list[Result]] = asyncio.get_running_loop().create_future()

    def add(self, place: int, result: Result) -> None:
        self.results[place] = result
        if len(self.results) == self.size and not self.done.done():
            self.done.set_result([self.results[each] for each in range(self.size)])


class Batches(Generic[Item, Result]):
    """Requests take turns item by item, so that a large one does not hold up a small one.

    @param compute gives a result for each item; it runs in a thread
    @param length items of about the same length are computed together, since shorter ones are filled up to the longest
    """

    def __init__(
        self, compute: Callable[[list[Item]], Sequence[Result]], length: Callable[[Item], int], size: int
    ) -> None:
        self.compute = compute
        self.length = length
        self.size = size
        self.waiting: list[Wanted[Item, Result]] = []
        self.working: asyncio.Task[None] | None = None

    async def results(self, items: Sequence[Item]) -> list[Result]:
        if not items:
            return []
        order = sorted(range(len(items)), key=lambda place: self.length(items[place]), reverse=True)
        wanted: Wanted[Item, Result] = Wanted(items, order)
        self.waiting.append(wanted)
        if self.working is None:
            self.working = asyncio.create_task(self.work())
        try:
            return await wanted.done
        finally:
            # Also if its client has left.
            wanted.left.clear()

    async def work(self) -> None:
        try:
            while batch := self.next_batch():
                try:
                    results = await asyncio.to_thread(self.compute, [item for _, _, item in batch])
                except Exception as error:
                    for wanted, _, _ in batch:
                        wanted.left.clear()
                        if not wanted.done.done():
                            wanted.done.set_exception(error)
                    continue
                for (wanted, place, _), result in zip(batch, results, strict=True):
                    wanted.add(place, result)
        finally:
            self.working = None

    def next_batch(self) -> list[tuple[Wanted[Item, Result], int, Item]]:
        batch: list[tuple[Wanted[Item, Result], int, Item]] = []
        while len(batch) < self.size:
            self.waiting = [wanted for wanted in self.waiting if wanted.left]
            if not self.waiting:
                break
            for wanted in self.waiting[: self.size - len(batch)]:
                place, item = wanted.left.pop()
                batch.append((wanted, place, item))
        # Those that were left out are first next time.
        self.waiting = self.waiting[1:] + self.waiting[:1]
        return batch
