"""Says how well texts answer a question, with a cross-encoder of sentence-transformers: /v1/rerank as Jina and Cohere have
it, and /score as vLLM has it.

    python -m model_servers.reranking OWNER/MODEL
"""

import time
import uuid
from typing import Any

from sentence_transformers import CrossEncoder

from .api import arguments, model_folder, serve
from .batches import Batches
from .fields import Fields

MAX_TEXTS = 2048
BATCH = 32

Pair = tuple[str, str]


class Reranking:
    def __init__(self, name: str, model: CrossEncoder) -> None:
        self.name = name
        self.model = model
        self.batches: Batches[Pair, float] = Batches(self.compute, lambda pair: len(pair[0]) + len(pair[1]), BATCH)

    def compute(self, pairs: list[Pair]) -> list[float]:
        return [float(score) for score in self.model.predict(pairs, batch_size=BATCH, show_progress_bar=False)]

    async def rerank(self, fields: Fields) -> dict[str, Any]:
        query = fields.text("query")
        if not query:
            raise fields.wrong("query", "a text")
        texts = texts_of(fields, "documents")
        most = fields.whole("top_n", len(texts), 1, 1_000_000)
        with_texts = fields.yes("return_documents", True)
        pairs = [(query, text) for text in texts]
        scores = await self.batches.results(pairs)
        best = sorted(range(len(texts)), key=lambda index: scores[index], reverse=True)[:most]
        results = [
            {
                "index": index,
                **({"document": {"text": texts[index]}} if with_texts else {}),
                "relevance_score": scores[index],
            }
            for index in best
        ]
        return {"id": f"rerank-{uuid.uuid4().hex}", "model": self.name, "results": results, "usage": self.usage(pairs)}

    async def score(self, fields: Fields) -> dict[str, Any]:
        """Scores pairs of texts. One text on the left belongs to all on the right."""
        left, right = texts_of(fields, "text_1"), texts_of(fields, "text_2")
        if len(left) not in (1, len(right)):
            raise fields.wrong("text_1", "one text, or as many as 'text_2'")
        pairs = list(zip(left if len(left) == len(right) else left * len(right), right, strict=True))
        scores = await self.batches.results(pairs)
        return {
            "id": f"score-{uuid.uuid4().hex}",
            "object": "list",
            "created": int(time.time()),
            "model": self.name,
            "data": [{"index": index, "object": "score", "score": score} for index, score in enumerate(scores)],
            "usage": self.usage(pairs),
        }

    def usage(self, pairs: list[Pair]) -> dict[str, int]:
        """Of long texts, the model reads the beginning, as all rerankers do."""
        longest = self.model.max_seq_length
        rows = self.model.tokenizer(pairs, truncation=longest is not None, max_length=longest, verbose=False)
        tokens = sum(len(row) for row in rows["input_ids"])
        return {"prompt_tokens": tokens, "total_tokens": tokens}


def texts_of(fields: Fields, name: str) -> list[str]:
    given = fields.required(name, "a list of texts")
    rows = given if isinstance(given, list) else [given]
    # Cohere's clients also send objects.
    texts = [row.get("text") if isinstance(row, dict) else row for row in rows]
    if not 0 < len(texts) <= MAX_TEXTS or not all(isinstance(text, str) for text in texts):
        raise fields.wrong(name, f"a list of 1 to {MAX_TEXTS} texts")
    return texts


def main() -> None:
    given = arguments(__doc__).parse_args()
    answers = Reranking(given.model, CrossEncoder(str(model_folder()), local_files_only=True))
    reranks = dict.fromkeys(["/v1/rerank", "/v2/rerank", "/rerank"], answers.rerank)
    serve(given.model, {**reranks, **dict.fromkeys(["/v1/score", "/score"], answers.score)})


if __name__ == "__main__":
    main()
