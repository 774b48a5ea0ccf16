"""Lets requests take turns step by step, so that a long one does not hold up all others."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from typing import TypeVar

T = TypeVar("T")


class Turns:
    """Each step runs in a thread and gets all cores. Whoever has waited longest is next."""

    def __init__(self) -> None:
        self.lock = asyncio.Lock()

    async def run(self, step: Callable[[], T]) -> T:
        async with self.lock:
            return await asyncio.to_thread(step)

    async def each(self, items: Iterator[T]) -> AsyncIterator[T]:
        """Computes one item after the other, as long as somebody takes them."""
        while (item := await self.run(lambda: next(items, None))) is not None:
            yield item
