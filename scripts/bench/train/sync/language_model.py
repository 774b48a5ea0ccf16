"""A DDP script that trains a language model, and prints its held-out loss. `TASK` is one of:

- `scratch`: a character-level transformer of 0.23 million parameters learns the prose of Python's help.
- `tuning`, `lora`: that model, loaded from `WEIGHTS`, learns Python's source code.
- `pretrained`: the Hugging Face model in the directory `WEIGHTS` learns the same code with LoRA.
"""

import importlib
import inspect
import math
import os
from pydoc_data.topics import topics

import torch
import torch.distributed as dist
from torch import nn

TASK, STEPS, SEED = os.environ["TASK"], int(os.environ["STEPS"]), int(os.environ["SEED"])
LEARNING_RATE = {"scratch": 3e-3, "tuning": 3e-4, "lora": 3e-3, "pretrained": 1e-3}[TASK]
WIDTH, CONTEXT, BATCH = 96, 32, 2 if TASK == "pretrained" else 8


class Block(nn.Module):  # type: ignore[misc]
    def __init__(self) -> None:
        super().__init__()
        self.qkv, self.out = nn.Linear(WIDTH, 3 * WIDTH, False), nn.Linear(WIDTH, WIDTH, False)
        self.up, self.down = nn.Linear(WIDTH, 4 * WIDTH, False), nn.Linear(4 * WIDTH, WIDTH, False)

    def forward(self, x: torch.Tensor) -> torch.Tensor:
        heads = self.qkv(torch.layer_norm(x, [WIDTH])).unflatten(2, (12, -1)).transpose(1, 2).chunk(3, 1)
        x = x + self.out(nn.functional.scaled_dot_product_attention(*heads, is_causal=True).transpose(1, 2).flatten(2))
        return x + self.down(self.up(torch.layer_norm(x, [WIDTH])).relu())


class Transformer(nn.Module):  # type: ignore[misc]
    def __init__(self) -> None:
        super().__init__()
        self.tokens, self.positions = nn.Embedding(128, WIDTH), nn.Embedding(CONTEXT, WIDTH)
        self.blocks = nn.Sequential(Block(), Block())
        for weight in self.parameters():
            nn.init.normal_(weight, std=0.04)

    def forward(self, tokens: torch.Tensor) -> dict[str, torch.Tensor]:
        x = self.blocks(self.tokens(tokens) + self.positions.weight)
        return {"logits": torch.layer_norm(x, [WIDTH]) @ self.tokens.weight.T}


def load(text: str) -> tuple[nn.Module, list[int]]:
    import peft
    import transformers

    weights = os.environ["WEIGHTS"]
    if TASK == "pretrained":
        net = transformers.AutoModelForCausalLM.from_pretrained(weights, dtype=torch.float32)
        tokens = transformers.AutoTokenizer.from_pretrained(weights).encode(text)
    else:
        net, tokens = Transformer(), list(text.encode("ascii", "ignore"))
        if TASK != "scratch":
            net.load_state_dict(torch.load(weights))
    if TASK in ("lora", "pretrained"):
        net = peft.get_peft_model(net, peft.LoraConfig(r=4, lora_alpha=4, target_modules="all-linear"))
    return net, tokens


def loss_of(model: nn.Module, windows: torch.Tensor) -> torch.Tensor:
    return nn.functional.cross_entropy(model(windows[:, :-1])["logits"].flatten(0, 1), windows[:, 1:].flatten())


dist.init_process_group("gloo")
torch.manual_seed(SEED)
modules = map(importlib.import_module, ["argparse", "inspect", "typing", "tarfile", "subprocess"])
documents = sorted(set(topics.values())) if TASK == "scratch" else [inspect.getsource(each) for each in modules]
net, tokens = load(" ".join(" ".join(documents).split()))
passages = torch.tensor(tokens).unfold(0, 16 * (CONTEXT + 1), 16 * (CONTEXT + 1))
is_held_out = torch.arange(len(passages)) % 10 == 0
windows = passages[~is_held_out].flatten().unfold(0, CONTEXT + 1, 1)

model = nn.parallel.DistributedDataParallel(net)
optimizer = torch.optim.AdamW(model.parameters(), LEARNING_RATE, (0.9, 0.95), fused=True)
warmup_and_cosine = lambda step: min(20 * (step + 1) / STEPS, (1 + math.cos(math.pi * step / STEPS)) / 2)
schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, warmup_and_cosine)
torch.manual_seed(1000 * SEED + dist.get_rank())
for _ in range(STEPS):
    optimizer.zero_grad()
    loss_of(model, windows[torch.randint(len(windows), (BATCH,))]).backward()
    nn.utils.clip_grad_norm_(model.parameters(), 1.0)
    optimizer.step()
    schedule.step()
model.eval()
if not os.path.exists(os.environ["WEIGHTS"]):
    torch.save(net.state_dict(), os.environ["WEIGHTS"])
with torch.no_grad():
    batches = passages[is_held_out].view(-1, 16, CONTEXT + 1)[:, ::2] if dist.get_rank() == 0 else []
    print("RESULT", sum(loss_of(net, each).item() / len(batches) for each in batches))
dist.destroy_process_group()
