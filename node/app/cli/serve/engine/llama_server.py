"""Serves the model in `$SWARM_DATA/model` with llama.cpp, which speaks OpenAI's API.

    python llama_server.py NAME [--SETTING=VALUE…]

Settings are the fields of `xllamacpp.CommonParams`, such as `--n_ctx=16384`.
"""

import glob
import json
import os
import sys
import threading

import xllamacpp
from gguf_adapter import adapter_for
from gguf_header import Header

# With the longest context of a model, requests can take more memory than its weights.
USUAL_CONTEXT = 8192
LEAST_CONTEXT = 512
# What llama.cpp takes besides the weights, the context and earlier prompts.
OWN_BYTES = 200 << 20
# Without a template of the model's own, llama.cpp would write conversations in a form that the model has never seen.
NO_CHAT = "{% if asked %}{{ raise_exception('this model only completes text: use /v1/completions') }}{% endif %}"

name, *settings = sys.argv[1:]
# llama.cpp would compute on the CPU without a message.
if "MODEL_ON_GPUS" in os.environ and not any("GPU" in device["type"].name for device in xllamacpp.get_device_info()):
    sys.exit("this build of xllamacpp finds no GPU: list a build for CUDA in the --requirements file, or remove --gpus")
folder = os.path.join(os.environ["SWARM_DATA"], "model")
params = xllamacpp.CommonParams()
found = sorted(glob.glob(os.path.join(folder, "**", "*.gguf"), recursive=True))
if not found and glob.glob(os.path.join(folder, "*.safetensors")):
    from gguf_from_safetensors import UnknownModel, convert

    found = [os.path.expanduser("~/model.gguf")]
    try:
        if not convert(folder, found[0]):
            params.chat_template = NO_CHAT
            # llama.cpp tries the template at its start, and would end there.
            params.default_template_kwargs = {"asked": "true"}
    except UnknownModel as problem:
        sys.exit(f"llama.cpp cannot run {name}: {problem}. To use vLLM, pass a vLLM flag: -- --max-model-len auto")
# What a model needs to see images lies in a file of its own.
eyes = [file for file in found if "mmproj" in os.path.basename(file).lower()]
files = [file for file in found if file not in eyes]
if not files:
    sys.exit(f"{name} has no GGUF files, which llama.cpp needs")

# The first part of a model in several files names the others.
params.model.path = files[0]
if eyes:
    params.mmproj.path = eyes[0]
if adapter := adapter_for(files):
    params.lora_adapters = [xllamacpp.CommonAdapterLoraInfo(adapter, 1.0)]
params.model_alias = {name}
params.hostnames = ["127.0.0.1"]
params.port = int(os.environ["PORT"])
header = Header(files[0])
params.n_ctx = min(USUAL_CONTEXT, header.get("context_length") or USUAL_CONTEXT)
if header.embeds:
    params.embedding = True
    # A text to embed has to fit into one batch.
    params.n_batch = params.n_ubatch = params.n_ctx
# By itself, llama.cpp counts the cores of the machine, and not those of the lease.
params.cpuparams.n_threads = params.cpuparams_batch.n_threads = int(os.environ["OMP_NUM_THREADS"])
for setting in settings:
    field, _, value = setting.removeprefix("--").partition("=")
    try:
        known = type(getattr(params, field))
        setattr(params, field, value if known is str else known(json.loads(value)))
    except (AttributeError, TypeError, ValueError):
        sys.exit(f"{setting} is not a llama.cpp setting: use a field of xllamacpp.CommonParams, like --n_ctx=16384")

memory = int(os.environ.get("MODEL_MEMORY_MIB", 0)) << 20
if memory > 0 and not any(setting.startswith("--n_ctx=") for setting in settings):
    weights = sum(os.path.getsize(file) for file in found)
    free = memory - weights - (params.cache_ram_mib << 20) - OWN_BYTES
    fitting = max(LEAST_CONTEXT, free // max(1, header.bytes_for_token))
    if fitting < params.n_ctx:
        params.n_ctx = fitting
        print(f"{fitting} tokens of context fit in memory; raise --memory for more", flush=True)
server = xllamacpp.Server(params)
print("llama.cpp is listening on port", params.port, flush=True)
threading.Event().wait()
