"""By how much the mean of N updates is scaled up.

Under DDP, Adam's steps grow by up to √N, because the larger batch lowers the noise by which it divides. But a fixed √N
overshoots, and diverges beyond four providers, wherever each provider converges within a round.
"""

from __future__ import annotations

import torch

from ..pieces import Piece

# The trend is kept for every fourth value only, to save memory.
_STRIDE = 4
_TREND_DECAY = 0.7
_RECOVERY = 0.25


class Boost:
    """A factor for each span of a piece. Each sender applies its own, so they need not be equal to the bit."""

    def __init__(self, piece: Piece) -> None:
        self.factors = [1.0] * len(piece.spans)
        self._ranges = [span.target for span in piece.spans]
        self._trust = [1.0] * len(piece.spans)
        self._trend = torch.zeros(piece.size // _STRIDE, dtype=torch.bfloat16, device="cpu")

    def observe(self, total: torch.Tensor, squares: list[torch.Tensor], providers: int) -> None:
        """Takes the sum of a round's updates, and the squares of each."""
        trend, along = self._trend.to(total.device), torch.zeros_like(total)
        along[::_STRIDE] = total[::_STRIDE] * trend
        self._trend.copy_(_TREND_DECAY * trend + total[::_STRIDE])
        rows = torch.stack([total.square(), along, *squares])
        sums = torch.stack([rows[:, each].sum(1) for each in self._ranges]).tolist()
        for index, (together, progress, *apart) in enumerate(sums):
            # 1 if the updates have one direction, although a slow provider's is shorter. √N if they are independent.
            lengths = sum(each**0.5 for each in apart)
            independence = min(providers**0.5, max(1, lengths / together**0.5)) if together else 1
            # An update that undoes the recent ones shows that they overshot.
            self._trust[index] = min(1, self._trust[index] + _RECOVERY) if progress >= 0 else 0
            self.factors[index] = 1 + (independence - 1) * self._trust[index]
