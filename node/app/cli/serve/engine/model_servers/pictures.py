"""Paints pictures with the models of diffusers: OpenAI's /v1/images/generations.

    python -m model_servers.pictures OWNER/MODEL [FLAG…]
"""

import base64
import io
import re
import time
from typing import Any

import torch
from diffusers import DiffusionPipeline

from .api import arguments, model_folder, serve
from .fields import ApiError, Fields
from .turns import Turns

MAX_PICTURES = 10
MAX_SIDE = 2048
# Most models compute squares of this many points at once.
STEP = 16
SIZE = re.compile(r"(\d{2,4})x(\d{2,4})")


class Pictures:
    def __init__(self, pipeline: Any, usual: dict[str, float]) -> None:
        """@param usual what the model gets if a request does not say it"""
        self.pipeline = pipeline
        self.usual = usual
        self.turns = Turns()

    async def answer(self, fields: Fields) -> dict[str, Any]:
        prompt = fields.text("prompt")
        if not prompt.strip():
            raise fields.wrong("prompt", "a text")
        if fields.choice("response_format", ["b64_json", "url"], "b64_json") == "url":
            raise ApiError("image URLs are not supported: use the response_format 'b64_json'", param="response_format")
        if fields.yes("stream"):
            raise ApiError("images cannot be streamed: remove 'stream'", param="stream")
        written = fields.choice("output_format", ["png", "jpeg", "webp"], "png")
        wishes = {**self.usual, **size(fields)}
        if "seed" in fields:
            wishes["generator"] = torch.Generator("cpu").manual_seed(fields.whole("seed", 0, 0, 2**32 - 1))
        if "negative_prompt" in fields:
            wishes["negative_prompt"] = fields.text("negative_prompt")
        if "num_inference_steps" in fields:
            wishes["num_inference_steps"] = fields.whole("num_inference_steps", 1, 1, 200)
        if "guidance_scale" in fields:
            wishes["guidance_scale"] = fields.number("guidance_scale", 0, 0, 50)
        data = []
        for _ in range(fields.whole("n", 1, 1, MAX_PICTURES)):
            picture = await self.turns.run(lambda: self.pipeline(prompt, **wishes).images[0])
            file = io.BytesIO()
            picture.save(file, written)
            data.append({"b64_json": base64.b64encode(file.getvalue()).decode()})
        return {"created": int(time.time()), "output_format": written, "data": data}


def size(fields: Fields) -> dict[str, int]:
    """Empty for the size that the model was made for."""
    text = fields.text("size", "auto")
    if text == "auto":
        return {}
    found = SIZE.fullmatch(text)
    sides = [int(side) for side in found.groups()] if found else []
    if not sides or any(side % STEP or side > MAX_SIDE or side == 0 for side in sides):
        raise fields.wrong("size", f"like 1024x1024, with sides that are multiples of {STEP} and at most {MAX_SIDE}")
    return {"width": sides[0], "height": sides[1]}


def main() -> None:
    parser = arguments(__doc__)
    parser.add_argument("--steps", type=int, help="number of denoising steps; turbo models need 1 to 4")
    parser.add_argument("--guidance", type=float, help="guidance scale; turbo models need 0")
    given = parser.parse_args()
    folder = model_folder()
    has_gpu = torch.cuda.is_available()
    pipeline = DiffusionPipeline.from_pretrained(
        folder,
        torch_dtype=torch.bfloat16 if has_gpu else torch.float32,
        variant="fp16" if any(folder.rglob("*.fp16.safetensors")) else None,
        local_files_only=True,
    ).to("cuda" if has_gpu else "cpu")
    # It would draw a line for each step.
    pipeline.set_progress_bar_config(disable=True)
    usual = {"num_inference_steps": given.steps, "guidance_scale": given.guidance}
    wishes = {name: value for name, value in usual.items() if value is not None}
    serve(given.model, {"/v1/images/generations": Pictures(pipeline, wishes).answer})


if __name__ == "__main__":
    main()
