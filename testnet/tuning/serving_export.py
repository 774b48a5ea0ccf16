"""Writes a tiny chat model that llama.cpp's converter accepts, and asks its exports in llama.cpp and Ollama."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout
from importlib.resources import files
from itertools import product
from pathlib import Path
from typing import Any

import torch
from peft import PeftModel
from serving_merge import differences
from transformers import AutoConfig, AutoModelForCausalLM, AutoTokenizer
from tuning.modelfile import modelfile

ENGINES = Path(__file__).parents[2] / "node/app/cli/serve/engine"
START_S = 120
QUESTIONS = [
    [{"role": "user", "content": "Who are you?"}],
    [{"role": "system", "content": "Be brief."}, {"role": "user", "content": "Where to?"}],
]
MESSAGES = [
    [*question, {"role": "assistant", "reasoning_content": "Easy", "content": answer}]
    for question, answer in zip(QUESTIONS, ["A pirate, arr, arr, arr", "To the island"], strict=True)
]
FOLLOW_UP = [{"role": "assistant", "content": "Ahoy"}, {"role": "user", "content": "And then?"}]
GREETED = [FOLLOW_UP, [QUESTIONS[1][0], *FOLLOW_UP]]
LATER_SYSTEM = [*QUESTIONS[1], FOLLOW_UP[0], *QUESTIONS[1]]
CONVERSATIONS = [*QUESTIONS, *(question + FOLLOW_UP for question in QUESTIONS), *GREETED, LATER_SYSTEM]
# Ollama refuses `think` for a model without thinking tags, and turns it on by default for others.
THINK_VALUES: dict[str, list[Any]] = {"qwen3": [True, False], "qwen3_5_nothink": [True, False, None], "olmo3_think": [True], "qwen2_5": [None], "gemma3": [None]}


def write_model(data: str) -> None:
    # The converter knows tokenizers by their behaviour, so this is a real one.
    tokenizer = AutoTokenizer.from_pretrained("openai-community/gpt2")
    tokenizer.add_special_tokens({"additional_special_tokens": ["<|im_start|>"], "eos_token": "<|im_end|>"})
    tokenizer.add_tokens(["<think>", "</think>"])
    tokenizer.chat_template = (files("trl") / "chat_templates/qwen3_5_think.jinja").read_text()
    torch.manual_seed(0)
    shape = dict(n_embd=64, n_layer=2, n_head=2, n_positions=256, n_ctx=256, resid_pdrop=0, embd_pdrop=0, attn_pdrop=0)
    config = AutoConfig.for_model("gpt2", vocab_size=len(tokenizer), eos_token_id=tokenizer.eos_token_id, **shape)
    config.initializer_range = 0.002  # Then the adapter does not depend on the rounding errors of QLoRA.
    model = AutoModelForCausalLM.from_config(config)
    # The embedding is not trained, and its size bounds the logits.
    model.transformer.wte.weight.normal_(std=0.3)
    model.transformer.wpe.weight.normal_(std=0.3)
    shutil.rmtree(f"{data}/model")
    model.save_pretrained(f"{data}/model")
    tokenizer.save_pretrained(f"{data}/model")
    Path(data, "training").write_text("".join(json.dumps({"messages": each}) + "\n" for each in MESSAGES))
    Path(data, "validation").write_text(json.dumps({"text": "Ahoy there"}))


def merged_differences(data: str, output: str) -> dict[str, float]:
    return differences(Path(data, "model"), Path(output, "adapter"), Path(output, "merged"))


def greedy(model: Any, tokenizer: Any) -> list[str]:
    answers = []
    for messages in QUESTIONS:
        prompt = tokenizer.apply_chat_template(messages, add_generation_prompt=True, return_tensors="pt")
        tokens = model.generate(**prompt, max_new_tokens=20, do_sample=False)[0, prompt["input_ids"].shape[1] :]
        answers.append(tokenizer.decode(tokens, skip_special_tokens=True).partition("</think>")[2].strip())
    return answers


def post(url: str, body: dict[str, Any] | None = None) -> Any:
    request = urllib.request.Request(url, json.dumps(body).encode() if body else None, {"content-type": "application/json"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=START_S) as response:
        return json.load(response)


@contextmanager
def server(command: list[str], health: str, **env: str) -> Iterator[None]:
    with subprocess.Popen(command, env={**os.environ, **env}, stdout=sys.stderr) as process:
        try:
            deadline = time.monotonic() + START_S
            while not _answers(health):
                if process.poll() is not None or time.monotonic() > deadline:
                    raise RuntimeError(f"{command} did not start")
                time.sleep(0.1)
            yield
        finally:
            process.terminate()


def _answers(url: str) -> bool:
    try:
        post(url)
    except OSError:
        return False
    return True


def answers(data: str, output: str) -> dict[str, Any]:
    """Needs a network namespace of its own, and `xllamacpp`."""
    tokenizer = AutoTokenizer.from_pretrained(f"{data}/model")
    peft = PeftModel.from_pretrained(AutoModelForCausalLM.from_pretrained(f"{data}/model"), f"{output}/adapter")
    merged = AutoModelForCausalLM.from_pretrained(f"{output}/merged"), AutoTokenizer.from_pretrained(f"{output}/merged")
    served = Path(data, "served")
    served.mkdir()
    (served / "model").symlink_to(f"{output}/gguf")
    url = "http://127.0.0.1:8000"
    with server([sys.executable, str(ENGINES / "llama_server.py"), "tuned"], f"{url}/health", SWARM_DATA=str(served), PORT="8000"):
        replies = [post(f"{url}/v1/chat/completions", {"messages": each, "temperature": 0}) for each in QUESTIONS]
    llama = [reply["choices"][0]["message"]["content"] for reply in replies]
    return {"peft": greedy(peft, tokenizer), "merged": greedy(*merged), "llama": llama}


def ollama_answers(data: str, output: str, ollama: str) -> dict[str, Any]:
    """Needs a network namespace of its own."""
    tokenizer = AutoTokenizer.from_pretrained(f"{data}/model")
    prompts, templated = [], []
    url = "http://127.0.0.1:11434"
    with server([ollama, "serve"], f"{url}/api/version", HOME=data, OLLAMA_NO_CLOUD="1"):
        subprocess.run([ollama, "create", "tuned", "-f", f"{output}/gguf/Modelfile"], stdout=sys.stderr, check=True, timeout=START_S)
        options = {"temperature": 0, "num_predict": 20, "num_thread": 1}
        request = {"model": "tuned", "stream": False, "options": options}
        replies = [post(f"{url}/api/chat", {**request, "messages": each}) for each in QUESTIONS]
        Path(data, "model.gguf").symlink_to(f"{output}/gguf/model.gguf")
        for name, values in THINK_VALUES.items():
            tokenizer.chat_template = (files("trl") / f"chat_templates/{name}.jinja").read_text()
            tokenizer.save_pretrained(f"{data}/{name}")
            with redirect_stdout(sys.stderr):
                Path(data, "Modelfile").write_text(modelfile(Path(data, name)))
            subprocess.run([ollama, "create", "tuned", "-f", f"{data}/Modelfile"], stdout=sys.stderr, check=True, timeout=START_S)
            for messages, think in product(CONVERSATIONS, values):
                settings = dict(add_generation_prompt=True, tokenize=False, enable_thinking=think is not False)
                try:
                    expected = tokenizer.apply_chat_template(messages, **settings)
                except Exception:  # The template refuses this conversation.
                    continue
                reply = post(f"{url}/api/chat", {**request, "messages": messages, "think": think, "_debug_render_only": True})
                prompts.append([name, reply["_debug_info"]["rendered_template"]])
                templated.append([name, expected])
    return {"answers": [reply["message"]["content"] for reply in replies], "prompts": prompts, "templated": templated}


if __name__ == "__main__":
    with torch.no_grad():
        print(json.dumps(globals()[sys.argv[1]](*sys.argv[2:])))
