"""Makes a chat model of 37,000 parameters, which answers with random letters: python make_model.py [FOLDER]

A model of Llama's kind has few files, so this needs no packages.
"""

import array
import json
import math
import pathlib
import random
import struct
import sys

# vLLM has no smaller heads than those of 32 numbers.
SIZE, WIDE, LAYERS, HEADS = 32, 64, 2, 1

folder = pathlib.Path(sys.argv[1]) if len(sys.argv) > 1 else pathlib.Path(__file__).parent / "model"
folder.mkdir(exist_ok=True)


def write(name, content):
    (folder / name).write_text(json.dumps(content, indent=1), encoding="utf-8")


# Each byte is a letter. Tokenizers write those that cannot be printed as the letters after number 255.
printed = [*range(33, 127), *range(161, 173), *range(174, 256)]
alphabet = sorted(chr(byte) for byte in printed) + [chr(256 + at) for at in range(256 - len(printed))]
letters = ["<pad>", "<end>", *alphabet]
level = {"type": "ByteLevel", "add_prefix_space": False, "trim_offsets": True, "use_regex": True}
special = {"single_word": False, "lstrip": False, "rstrip": False, "normalized": False, "special": True}
write(
    "tokenizer.json",
    {
        "version": "1.0",
        "added_tokens": [{"id": place, "content": letters[place], **special} for place in (0, 1)],
        "pre_tokenizer": level,
        "decoder": level,
        "model": {"type": "BPE", "vocab": {letter: place for place, letter in enumerate(letters)}, "merges": []},
    },
)
template = (
    "{% for message in messages %}{{ message['role'][0] + ':' + message['content'] + eos_token }}{% endfor %}"
    "{% if add_generation_prompt %}a:{% endif %}"
)
names = {"tokenizer_class": "PreTrainedTokenizerFast", "eos_token": "<end>", "pad_token": "<pad>"}
write("tokenizer_config.json", {**names, "chat_template": template})
write(
    "config.json",
    {
        "architectures": ["LlamaForCausalLM"],
        "model_type": "llama",
        "vocab_size": len(letters),
        "hidden_size": SIZE,
        "intermediate_size": WIDE,
        "num_hidden_layers": LAYERS,
        "num_attention_heads": HEADS,
        "max_position_embeddings": 128,
        "bos_token_id": None,
        "eos_token_id": 1,
        "pad_token_id": 0,
        "dtype": "float32",
    },
)

shapes = {"model.embed_tokens": (len(letters), SIZE), "lm_head": (len(letters), SIZE), "model.norm": (SIZE,)}
for layer in range(LAYERS):
    parts = {f"self_attn.{part}_proj": (SIZE, SIZE) for part in "qkvo"}
    parts |= {"mlp.gate_proj": (WIDE, SIZE), "mlp.up_proj": (WIDE, SIZE), "mlp.down_proj": (SIZE, WIDE)}
    parts |= {"input_layernorm": (SIZE,), "post_attention_layernorm": (SIZE,)}
    shapes |= {f"model.layers.{layer}.{part}": shape for part, shape in parts.items()}
dice = random.Random(0)
header, data = {}, b""
for name, shape in shapes.items():
    # Norms have one dimension, and begin as they are for all models.
    values = [1.0 if len(shape) == 1 else dice.gauss(0, 0.3) for _ in range(math.prod(shape))]
    start, data = len(data), data + array.array("f", values).tobytes()
    header[f"{name}.weight"] = {"dtype": "F32", "shape": shape, "data_offsets": [start, len(data)]}
text = json.dumps(header).encode()
text += b" " * (-len(text) % 8)
(folder / "model.safetensors").write_bytes(struct.pack("<Q", len(text)) + text + data)
print("the model is in", folder)
