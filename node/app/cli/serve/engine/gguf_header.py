"""What a GGUF file says about its model, before its words and weights begin."""

import struct

# The types of values, by their numbers in the file.
NUMBERS = dict(enumerate("BbHhIif?")) | {10: "Q", 11: "q", 12: "d"}
TEXT, LIST = 8, 9


def read_header(path):
    """The values by name, such as `llama.block_count`."""
    with open(path, "rb") as file:

        def number(code):
            return struct.unpack(f"<{code}", file.read(struct.calcsize(f"<{code}")))[0]

        def value(kind):
            if kind == TEXT:
                return file.read(number("Q")).decode("utf-8", "replace")
            if kind == LIST:
                of, length = number("I"), number("Q")
                return [value(of) for _ in range(length)]
            return number(NUMBERS[kind])

        if file.read(4) != b"GGUF":
            return {}
        number("I"), number("Q")
        found = {}
        for _ in range(number("Q")):
            name = value(TEXT)
            # The words follow, which are many. What comes after them is not needed.
            if name.startswith("tokenizer."):
                break
            found[name] = value(number("I"))
        return found


class Header:
    def __init__(self, path):
        self.values = read_header(path)
        self.kind = self.values.get("general.architecture", "")

    def get(self, name, default=0):
        return self.values.get(f"{self.kind}.{name}", default)

    @property
    def embeds(self):
        """Whether the model turns texts into vectors or scores, and answers nothing."""
        return self.get("pooling_type") > 0

    @property
    def bytes_for_token(self):
        """What each token of a context takes. Some models need less."""
        heads = self.get("attention.head_count", 1)
        each = self.get("embedding_length") // max(1, heads if isinstance(heads, int) else max(heads))
        length = self.get("attention.key_length", each) + self.get("attention.value_length", each)
        kept = self.get("attention.head_count_kv", heads)
        layers = self.get("block_count")
        return 2 * length * (sum(kept) if isinstance(kept, list) else kept * layers)
