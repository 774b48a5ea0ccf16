"""Writes a model in safetensors as a GGUF file, since llama.cpp reads nothing else. Weights of 16 bits stay
as they are, and those of 32 become 16.

It knows the most common kinds of models. `engines/llama-safetensors.ts` names the same ones, so others get another engine.
"""

import json
import math
from pathlib import Path

import gguf
import numpy
from gguf.utility import SafetensorsLocal

KINDS = {
    "LlamaForCausalLM": gguf.MODEL_ARCH.LLAMA,
    "Qwen2ForCausalLM": gguf.MODEL_ARCH.QWEN2,
    "Qwen3ForCausalLM": gguf.MODEL_ARCH.QWEN3,
    "GPT2LMHeadModel": gguf.MODEL_ARCH.GPT2,
}
WORDS = r"(?i:'s|'t|'re|'ve|'m|'ll|'d)|[^\r\n\p{L}\p{N}]?\p{L}+|%s| ?[^\s\p{L}\p{N}]+[\r\n]*|\s*[\r\n]+|\s+(?!\S)|\s+"
# How a tokenizer splits texts before it looks up their parts, and what llama.cpp calls that.
SPLITS = {
    ("ByteLevel",): "gpt-2",
    ("Digits", "ByteLevel"): "smollm",
    (WORDS % r"\p{N}{1,3}", "ByteLevel"): "llama-bpe",
    (WORDS % r"\p{N}", "ByteLevel"): "qwen2",
}
# GPT-2 has these weights the other way round.
TURNED = ("c_attn.weight", "c_proj.weight", "c_fc.weight")


class UnknownModel(Exception):
    pass


def convert(folder, target):
    """Returns whether the model knows conversations. Without a chat template it only completes texts.

    @raise UnknownModel: if this file does not know the kind of model
    """
    folder = Path(folder)
    config = json.loads((folder / "config.json").read_text())
    [name] = config.get("architectures") or [""]
    kind = KINDS.get(name)
    if kind is None:
        raise UnknownModel(f"{name} is not known")
    writer = gguf.GGUFWriter(target, gguf.MODEL_ARCH_NAMES[kind])
    write_shape(writer, config, kind)
    write_choices(writer, folder)
    template = write_words(writer, folder, config)
    tensors = list(read_tensors(folder, config, kind))
    for name, shape, dtype, raw, _ in tensors:
        size = math.prod(shape) * dtype.itemsize
        writer.add_tensor_info(name, shape, dtype, size, raw)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_ti_data_to_file()
    for *_, read in tensors:
        writer.write_tensor_data(read())
    writer.close()
    return template is not None


def write_shape(writer, config, kind):
    get = lambda *names: next((config[name] for name in names if config.get(name) is not None), None)
    width, heads = get("hidden_size", "n_embd"), get("num_attention_heads", "n_head")
    writer.add_block_count(get("num_hidden_layers", "n_layer"))
    writer.add_context_length(get("max_position_embeddings", "n_positions"))
    writer.add_embedding_length(width)
    writer.add_feed_forward_length(get("intermediate_size", "n_inner") or 4 * width)
    writer.add_head_count(heads)
    writer.add_vocab_size(config["vocab_size"])
    if kind == gguf.MODEL_ARCH.GPT2:
        writer.add_layer_norm_eps(config["layer_norm_epsilon"])
        return
    head = get("head_dim") or width // heads
    writer.add_head_count_kv(get("num_key_value_heads") or heads)
    writer.add_key_length(head)
    writer.add_value_length(head)
    writer.add_rope_dimension_count(head)
    writer.add_rope_freq_base(rope_of(config)["rope_theta"])
    writer.add_layer_norm_rms_eps(config["rms_norm_eps"])


def write_choices(writer, folder):
    """How the model's makers want the next word to be chosen, if a request does not say it."""
    file = folder / "generation_config.json"
    wanted = json.loads(file.read_text()) if file.exists() else {}
    for name, write in {
        "temperature": writer.add_sampling_temp,
        "top_k": writer.add_sampling_top_k,
        "top_p": writer.add_sampling_top_p,
        "min_p": writer.add_sampling_min_p,
        "repetition_penalty": writer.add_sampling_penalty_repeat,
    }.items():
        if wanted.get(name) is not None:
            write(wanted[name])


def rope_of(config):
    """How the model tells positions apart. Newer files have all of it in one place."""
    rope = {"rope_theta": config.get("rope_theta", 10000.0)}
    rope |= config.get("rope_scaling") or {}
    rope |= config.get("rope_parameters") or {}
    rope["rope_type"] = rope.get("rope_type") or rope.get("type") or "default"
    if rope["rope_type"] not in ("default", "llama3"):
        raise UnknownModel(f"RoPE type {rope['rope_type']} is not supported")
    return rope


def write_words(writer, folder, config):
    tokenizer = json.loads((folder / "tokenizer.json").read_text())
    before = tokenizer["pre_tokenizer"]
    steps = before.get("pretokenizers", [before])
    split = SPLITS.get(tuple(step.get("pattern", {}).get("Regex", step["type"]) for step in steps))
    if split is None:
        raise UnknownModel("its pre-tokenizer is not supported")
    # Some models have room for more words than they know.
    tokens = [f"[PAD{at}]" for at in range(config["vocab_size"])]
    types = [gguf.TokenType.UNUSED] * len(tokens)
    for token, at in tokenizer["model"]["vocab"].items():
        tokens[at], types[at] = token, gguf.TokenType.NORMAL
    for added in tokenizer["added_tokens"]:
        if added["id"] >= len(tokens):
            # Somebody added it and did not train it.
            continue
        text = added["content"]
        is_control = added["special"] or (text.startswith("<|") and text.endswith("|>"))
        tokens[added["id"]] = text
        types[added["id"]] = gguf.TokenType.CONTROL if is_control else gguf.TokenType.USER_DEFINED
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre(split)
    writer.add_token_list(tokens)
    writer.add_token_types(types)
    # Merges, words that begin and end texts, and the chat template.
    special = gguf.SpecialVocab(folder, load_merges=True, n_vocab=len(tokens))
    special.add_special_token.setdefault("bos", False)
    special.add_to_gguf(writer, quiet=True)
    return special.chat_template


def read_tensors(folder, config, kind):
    """Yields the name, shape and type of all weights, and what reads each. So only one at a time is in memory."""
    names = gguf.get_tensor_name_map(kind, config.get("num_hidden_layers") or config["n_layer"])
    heads = config.get("num_attention_heads")
    turns = {"q_proj": heads, "k_proj": config.get("num_key_value_heads") or heads} if kind == gguf.MODEL_ARCH.LLAMA else {}
    for file in sorted(folder.glob("*.safetensors")):
        for name, tensor in SafetensorsLocal(file).tensors.items():
            # Old files have the mask of each layer.
            if name.endswith((".attn.bias", ".attn.masked_bias", ".rotary_emb.inv_freq")):
                continue
            # With tied embeddings, llama.cpp takes them for the output too.
            if name == "lm_head.weight" and config.get("tie_word_embeddings", kind == gguf.MODEL_ARCH.GPT2):
                continue
            found = names.get_name(name, (".weight", ".bias")) or names.get_name(f"transformer.{name}", (".weight", ".bias"))
            if found is None:
                raise UnknownModel(f"its weights {name} are not known")
            is_turned = kind == gguf.MODEL_ARCH.GPT2 and name.endswith(TURNED)
            parts = next((count for part, count in turns.items() if f".{part}." in name), None)
            yield describe(found, tensor, is_turned, parts)
    if kind == gguf.MODEL_ARCH.LLAMA and (rope := rope_of(config))["rope_type"] == "llama3":
        factors = numpy.array(rope_factors(config, rope), dtype=numpy.float32)
        yield "rope_freqs.weight", factors.shape, factors.dtype, None, lambda: factors


def describe(name, tensor, is_turned, heads):
    stored = {"F32": numpy.float32, "F16": numpy.float16, "BF16": numpy.uint16}.get(tensor.dtype)
    if stored is None:
        raise UnknownModel(f"weights of type {tensor.dtype} are not supported")
    shape = tensor.shape[::-1] if is_turned else tensor.shape
    # llama.cpp wants these in full.
    is_wide = len(shape) < 2

    def read():
        data = tensor.mmap_bytes().view(stored).reshape(tensor.shape)
        if is_turned:
            data = data.T
        if heads is not None:
            # The two halves of each head take turns.
            data = data.reshape(heads, 2, shape[0] // heads // 2, *shape[1:]).swapaxes(1, 2).reshape(shape)
        if is_wide and tensor.dtype == "BF16":
            data = (data.astype(numpy.uint32) << 16).view(numpy.float32)
        elif is_wide:
            data = data.astype(numpy.float32)
        elif tensor.dtype == "F32":
            data = data.astype(numpy.float16)
        return numpy.ascontiguousarray(data)

    if is_wide:
        return name, shape, numpy.dtype(numpy.float32), None, read
    if tensor.dtype == "BF16":
        return name, shape, numpy.dtype(numpy.uint16), gguf.GGMLQuantizationType.BF16, read
    return name, shape, numpy.dtype(numpy.float16), None, read


def rope_factors(config, rope):
    """How much slower each frequency turns in models for long texts, as Llama 3 does it."""
    size = config.get("head_dim") or config["hidden_size"] // config["num_attention_heads"]
    low, high, factor = rope["low_freq_factor"], rope["high_freq_factor"], rope["factor"]
    for at in range(0, size, 2):
        length = 2 * math.pi * rope["rope_theta"] ** (at / size)
        share = (rope["original_max_position_embeddings"] / length - low) / (high - low)
        share = min(1, max(0, share))
        yield 1 / ((1 - share) / factor + share)
