"""Trains a LoRA adapter for a chat model. Swarm runs it for each fine-tuning job; a copy of yours can take its place.

It reads   the data sets `training` and perhaps `validation`, and the variables below; the base model, as transformers saves it,
           from the data set that $BASE_DATA names, or from the Hugging Face Hub by the name in $BASE_MODEL
It writes  $SWARM_OUTPUT/adapter       the adapter, as peft saves it
           $SWARM_OUTPUT/checkpoints   the adapters after the last epochs, each in a folder with its step as name
           $SWARM_OUTPUT/result.json   see the end of `main`
It reports its step and loss with `swarm.report`. If its provider is lost, it goes on elsewhere from its last checkpoint.
"""

import io
import json
import math
import os
import random
import sys
import time

import torch
from peft import LoraConfig, get_peft_model, get_peft_model_state_dict, set_peft_model_state_dict
from transformers import AutoModelForCausalLM, AutoTokenizer

import swarm

RANK = 16  # engines take up to 16 unless they are told otherwise
LEARNING_RATE = 2e-4 * float(os.environ.get("LEARNING_RATE_MULTIPLIER", "1"))
SEED = int(os.environ.get("SEED", "0"))
MAX_TOKENS = int(os.environ.get("MAX_TOKENS", "4096"))  # longer conversations are cut at their end
ROWS_AT_ONCE, TOKENS_AT_ONCE = 4, MAX_TOKENS  # more need more memory
CHECKPOINT_S = float(os.environ.get("CHECKPOINT_SECONDS", "60"))
KEPT_EPOCHS = 3
CHECKPOINT = "fine-tuning/checkpoint"


def lines_of(name):
    with open(next(swarm.data.files(name)), encoding="utf-8") as file:
        # Files that were concatenated have several byte-order marks.
        lines = (line.lstrip("\ufeff").strip() for line in file)
        return [json.loads(line) for line in lines if line]


def text_of(message):
    """Templates take plain text, and the API also lists of parts."""
    content = message.get("content")
    if isinstance(content, list):
        message = {**message, "content": "".join(part.get("text", "") for part in content)}
    return message


def questions_and_answers(example, tokenizer):
    """Every answer of the assistant is learned, with all that was said before it."""
    if "messages" not in example:
        yield example["prompt"], example["completion"] + tokenizer.eos_token
        return
    messages = [text_of(message) for message in example["messages"]]
    render = lambda part, **more: tokenizer.apply_chat_template(part, tools=example.get("tools"), tokenize=False, **more)
    for at, message in enumerate(messages):
        if message["role"] != "assistant" or message.get("weight") == 0:
            continue
        before, whole = render(messages[:at], add_generation_prompt=True), render(messages[: at + 1])
        isprefix = whole.startswith(before)
        yield before, whole[len(before) :] if isprefix else (message["content"] or "") + tokenizer.eos_token


def rows_of(name, tokenizer, max_tokens):
    """Pairs of tokens and labels. What the model does not have to say itself has the label -100."""
    rows = []
    for example in lines_of(name):
        for question, answer in questions_and_answers(example, tokenizer):
            asked, said = (tokenizer(text, add_special_tokens=False)["input_ids"] for text in (question, answer))
            tokens, labels = asked + said, [-100] * len(asked) + said
            if len(asked) < max_tokens and said:
                rows.append((tokens[:max_tokens], labels[:max_tokens]))
    if not rows:
        sys.exit(f"the {name} file has no answer of the assistant that fits into {max_tokens} tokens")
    return rows


def loss_of(model, rows):
    """The sum of the loss over all answered tokens, and their number."""
    longest = max(len(tokens) for tokens, _ in rows)
    pad = lambda values, filler: torch.tensor([each + [filler] * (longest - len(each)) for each in values])
    tokens, labels = pad([row[0] for row in rows], 0).to(model.device), pad([row[1] for row in rows], -100)
    mask = pad([[1] * len(row[0]) for row in rows], 0).to(model.device)
    logits = model(input_ids=tokens, attention_mask=mask).logits[:, :-1].float()
    labels = labels[:, 1:].to(model.device)
    loss = torch.nn.functional.cross_entropy(logits.flatten(0, 1), labels.flatten(), ignore_index=-100, reduction="sum")
    return loss, int((labels != -100).sum())


def parts_of(rows):
    """Rows that are computed together. Short ones are filled up to the longest, so those of like length are."""
    part = []
    for row in sorted(rows, key=lambda row: len(row[0])):
        if len(part) == ROWS_AT_ONCE or part and (len(part) + 1) * len(row[0]) > TOKENS_AT_ONCE:
            yield part
            part = []
        part.append(row)
    yield part


def mean_loss(model, rows):
    model.eval()
    with torch.no_grad():
        parts = [loss_of(model, part) for part in parts_of(rows)]
    model.train()
    loss = sum(loss.item() for loss, _ in parts) / sum(count for _, count in parts)
    return loss if math.isfinite(loss) else None


def load_model():
    # A data set is never looked for at the Hub, even if it is incomplete.
    isdata = "BASE_DATA" in os.environ
    place = swarm.data.wait_all(os.environ["BASE_DATA"]) if isdata else os.environ["BASE_MODEL"]
    tokenizer = AutoTokenizer.from_pretrained(place, local_files_only=isdata)
    device = "cuda" if torch.cuda.is_available() else "cpu"
    dtype = torch.bfloat16 if device == "cuda" else torch.float32
    # On a GPU, transformers would download kernels from the Hub, and fail in a job without internet access.
    model = AutoModelForCausalLM.from_pretrained(place, dtype=dtype, local_files_only=isdata, use_kernels=False).to(device)
    model.config.use_cache = False
    if device == "cuda":
        model.gradient_checkpointing_enable()
        model.enable_input_require_grads()
    adapter = LoraConfig(r=RANK, lora_alpha=2 * RANK, target_modules="all-linear", task_type="CAUSAL_LM")
    return get_peft_model(model, adapter), tokenizer


def load_checkpoint():
    try:
        return torch.load(io.BytesIO(swarm.storage.get(CHECKPOINT)), map_location="cpu", weights_only=True)
    except FileNotFoundError:
        return None


def save_checkpoint(model, optimizer, **progress):
    file = io.BytesIO()
    weights = {name: value.cpu() for name, value in get_peft_model_state_dict(model).items()}
    torch.save({"weights": weights, "optimizer": optimizer.state_dict(), **progress}, file)
    swarm.storage.put(CHECKPOINT, file.getvalue())


def main():
    torch.manual_seed(SEED)
    model, tokenizer = load_model()
    max_tokens = min(MAX_TOKENS, getattr(model.config, "max_position_embeddings", MAX_TOKENS))
    rows = rows_of("training", tokenizer, max_tokens)
    unseen = rows_of("validation", tokenizer, max_tokens) if "validation" in swarm.data.names() else []
    batch_size = min(len(rows), int(os.environ.get("BATCH_SIZE", "8")))
    batches = math.ceil(len(rows) / batch_size)
    # A handful of examples needs more rounds to be learned.
    epochs = int(os.environ.get("N_EPOCHS") or max(3, min(25, math.ceil(100 / batches))))
    steps = epochs * batches

    weights = [weight for weight in model.parameters() if weight.requires_grad]
    optimizer = torch.optim.AdamW(weights, lr=LEARNING_RATE, weight_decay=0.0)
    done, tokens, epochs_kept, metrics = 0, 0, {}, []
    if saved := load_checkpoint():
        set_peft_model_state_dict(model, saved["weights"])
        optimizer.load_state_dict(saved["optimizer"])
        done, tokens, epochs_kept, metrics = (saved[key] for key in ("done", "tokens", "epochs_kept", "metrics"))
        print(f"goes on after step {done} of {steps}", flush=True)

    saved_at = time.monotonic()
    model.train()
    for step in range(done + 1, steps + 1):
        epoch, at = divmod(step - 1, batches)
        # The order depends on the epoch alone, so that it is the same after a loss.
        order = random.Random(f"{SEED} {epoch}").sample(rows, len(rows))
        batch = order[at * batch_size : (at + 1) * batch_size]
        answered = sum(label != -100 for _, labels in batch for label in labels[1:])
        total = 0.0
        for part in parts_of(batch):
            loss, _ = loss_of(model, part)
            (loss / answered).backward()
            total += loss.item() / answered
        torch.nn.utils.clip_grad_norm_(weights, 1.0)
        for group in optimizer.param_groups:
            group["lr"] = LEARNING_RATE * min(1.0, step / max(1, steps // 20)) * (1 - (step - 1) / steps)
        optimizer.step()
        optimizer.zero_grad()
        tokens += sum(len(row) for row, _ in batch)

        metrics.append({"step": step, "train_loss": total if math.isfinite(total) else None})
        if at == batches - 1:
            if unseen:
                metrics[-1]["valid_loss"] = mean_loss(model, unseen)
            kept = {name: value.cpu().clone() for name, value in get_peft_model_state_dict(model).items()}
            epochs_kept = dict([*epochs_kept.items(), (step, kept)][-KEPT_EPOCHS:])
        print(f"step {step}/{steps}  loss {total:.4f}", flush=True)
        swarm.report(total_steps=steps, epoch=epoch + 1, **{**metrics[-1], "train_loss": total})
        if time.monotonic() - saved_at > CHECKPOINT_S and step < steps:
            save_checkpoint(model, optimizer, done=step, tokens=tokens, epochs_kept=epochs_kept, metrics=metrics)
            saved_at = time.monotonic()

    output = os.environ["SWARM_OUTPUT"]
    for step, kept in epochs_kept.items():
        set_peft_model_state_dict(model, kept)
        model.save_pretrained(os.path.join(output, "adapter" if step == steps else f"checkpoints/{step}"))
    result = {"n_epochs": epochs, "batch_size": batch_size, "trained_tokens": tokens, "metrics": metrics}
    with open(os.path.join(output, "result.json"), "w") as file:
        json.dump(result, file)


if __name__ == "__main__":
    main()
