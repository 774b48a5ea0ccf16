"""Turns texts into vectors with sentence-transformers: OpenAI's /v1/embeddings.

    python -m model_servers.embeddings OWNER/MODEL [FLAG…]
"""

import base64
from typing import Any, NamedTuple

import numpy as np
from sentence_transformers import SentenceTransformer

from .api import arguments, model_folder, serve
from .batches import Batches
from .fields import ApiError, Fields

# As many as OpenAI takes.
MAX_TEXTS = 2048
BATCH = 32
# How models name the texts that they put in front of questions and of the texts to search.
PROMPTS = {"query": ["query"], "document": ["document", "passage", "corpus"]}
# What other servers call the same.
INPUT_TYPES = {
    "query": "query",
    "search_query": "query",
    "document": "document",
    "passage": "document",
    "search_document": "document",
}


class Text(NamedTuple):
    text: str
    # What the model wants before it. None: what it always wants.
    prompt: str | None


class Embeddings:
    def __init__(self, name: str, model: SentenceTransformer, cuts: bool) -> None:
        """@param cuts whether too long texts are cut, and not refused"""
        self.name = name
        self.model = model
        self.cuts = cuts
        self.batches: Batches[Text, np.ndarray] = Batches(self.compute, lambda item: len(item.text), BATCH)

    def compute(self, items: list[Text]) -> list[np.ndarray]:
        vectors: list[np.ndarray] = [np.empty(0)] * len(items)
        for prompt in {item.prompt for item in items}:
            places = [place for place, item in enumerate(items) if item.prompt == prompt]
            texts = [items[place].text for place in places]
            found = self.model.encode(texts, prompt=prompt, batch_size=BATCH, show_progress_bar=False)
            for place, vector in zip(places, found, strict=True):
                vectors[place] = vector
        return vectors

    async def answer(self, fields: Fields) -> dict[str, Any]:
        texts = texts_of(fields)
        encoding = fields.choice("encoding_format", ["float", "base64"], "float")
        size = self.model.get_embedding_dimension() or 0
        dimensions = fields.whole("dimensions", size, 1, size)
        prompt = self.prompt(fields)
        tokens = self.count(texts, prompt, self.cuts or fields.yes("truncate"))
        vectors = await self.batches.results([Text(text, prompt) for text in texts])
        data = [
            {"object": "embedding", "index": index, "embedding": written(shortened(vector, dimensions), encoding)}
            for index, vector in enumerate(vectors)
        ]
        return {
            "object": "list",
            "data": data,
            "model": self.name,
            "usage": {"prompt_tokens": tokens, "total_tokens": tokens},
        }

    def prompt(self, fields: Fields) -> str | None:
        if "input_type" not in fields:
            return None
        kind = INPUT_TYPES[fields.choice("input_type", list(INPUT_TYPES), "query")]
        known = self.model.prompts
        for name in PROMPTS[kind]:
            if known.get(name):
                return known[name]
        raise ApiError(
            f"the files of {self.name} define no prompt for a {kind}: add the prefix from its model card, such as"
            " 'query: ', before the text itself",
            param="input_type",
        )

    def count(self, texts: list[str], prompt: str | None, cuts: bool) -> int:
        """The tokens that the model reads. @raise ApiError if it would not read all of a text"""
        before = self.model.prompts.get(self.model.default_prompt_name or "", "") if prompt is None else prompt
        longest = self.model.max_seq_length
        # Without this, Transformers warns about long texts.
        rows = self.model.tokenizer([before + text for text in texts], verbose=False)["input_ids"]
        sizes = [len(row) for row in rows]
        if longest is None:
            return sum(sizes)
        for index, size in enumerate(sizes):
            if size > longest and not cuts:
                raise ApiError(
                    f"text {index} has {size} tokens, and {self.name} reads {longest}: split it, or add"
                    ' "truncate": true to drop the rest',
                    param="input",
                    code="context_length_exceeded",
                )
        return sum(min(size, longest) for size in sizes)


def texts_of(fields: Fields) -> list[str]:
    given = fields.required("input", "a text, or a list of texts")
    texts = [given] if isinstance(given, str) else given
    if isinstance(texts, list) and texts and all(isinstance(each, (int, list)) for each in texts):
        raise ApiError(
            "'input' has tokens, which belong to another model: send texts (LangChain does with"
            " check_embedding_ctx_length=False)",
            param="input",
        )
    if not isinstance(texts, list) or not texts or not all(isinstance(each, str) for each in texts):
        raise fields.wrong("input", "a text, or a list of texts")
    if len(texts) > MAX_TEXTS:
        raise fields.wrong("input", f"a list of at most {MAX_TEXTS} texts")
    return texts


def shortened(vector: np.ndarray, dimensions: int) -> np.ndarray:
    """As OpenAI does it: the first numbers, with the length that the whole vector had."""
    if dimensions == len(vector):
        return vector
    part = vector[:dimensions]
    return part * (np.linalg.norm(vector) / max(float(np.linalg.norm(part)), 1e-12))


def written(vector: np.ndarray, encoding: str) -> str | list[float]:
    numbers = np.asarray(vector, dtype="<f4")
    return base64.b64encode(numbers.tobytes()).decode() if encoding == "base64" else numbers.tolist()


def main() -> None:
    parser = arguments(__doc__)
    parser.add_argument("--truncate", action="store_true", help="truncate long input instead of rejecting it")
    given = parser.parse_args()
    model = SentenceTransformer(str(model_folder()), local_files_only=True)
    serve(given.model, {"/v1/embeddings": Embeddings(given.model, model, given.truncate).answer})


if __name__ == "__main__":
    main()
