"""A character-level transformer of 0.41 million parameters."""

import torch
from torch import nn

CHARACTERS, WIDTH, HEADS, LAYERS, CONTEXT = 128, 128, 4, 2, 32


class Transformer(nn.Module):  # type: ignore[misc]
    def __init__(self) -> None:
        super().__init__()
        self.characters, self.positions = nn.Embedding(CHARACTERS, WIDTH), nn.Embedding(CONTEXT, WIDTH)
        self.layers = nn.ModuleList(
            nn.TransformerEncoderLayer(WIDTH, HEADS, 4 * WIDTH, 0, batch_first=True, norm_first=True, bias=False)
            for _ in range(LAYERS)
        )
        self.mask = nn.Transformer.generate_square_subsequent_mask(CONTEXT)
        for weight in self.parameters():
            if weight.dim() > 1:
                nn.init.normal_(weight, std=0.04)

    def forward(self, windows: torch.Tensor) -> torch.Tensor:
        """The loss of predicting each next character."""
        x = self.characters(windows[:, :-1]) + self.positions.weight
        for layer in self.layers:
            x = layer(x, self.mask, is_causal=True)
        logits = torch.layer_norm(x, [WIDTH]) @ self.characters.weight.T
        return nn.functional.cross_entropy(logits.flatten(0, 1), windows[:, 1:].flatten())


def windows_of(documents: list[str]) -> torch.Tensor:
    """Cuts the text into samples that do not overlap."""
    text = " ".join(" ".join(documents).split()).encode("ascii", "ignore")
    return torch.tensor(list(text)).unfold(0, CONTEXT + 1, CONTEXT + 1)
