"""What all servers have in common: they answer at `$PORT`, list their model, and report errors in OpenAI's form."""

import argparse
import asyncio
import json
import os
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from pathlib import Path
from typing import Any

import uvicorn
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from .fields import ApiError, Fields

Answer = Callable[[Fields], Awaitable[Response | dict[str, Any]]]

# The status that nginx notes for requests whose client has left. Nobody gets it.
CLIENT_GONE = 499


def arguments(description: str | None) -> argparse.ArgumentParser:
    """The arguments of each server. `model` is the name that requests use."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("model", metavar="OWNER/MODEL")
    return parser


def model_folder() -> Path:
    return Path(os.environ["SWARM_DATA"], "model")


def threads() -> int:
    """The cores of the lease. By themselves, most libraries count those of the machine."""
    return int(os.environ.get("OMP_NUM_THREADS") or len(os.sched_getaffinity(0)))


def serve(model: str, answers: Mapping[str, Answer]) -> None:
    """Answers until the process ends. @param answers what is posted to each path"""
    port = int(os.environ["PORT"])
    print(f"{model} is listening on port {port}", flush=True)
    uvicorn.run(application(model, answers), host="127.0.0.1", port=port, log_level="warning", access_log=False)


def application(model: str, answers: Mapping[str, Answer]) -> Starlette:
    card = {"id": model, "object": "model", "created": int(time.time()), "owned_by": "swarm"}

    async def models(_: Request) -> Response:
        return JSONResponse({"object": "list", "data": [card]})

    async def one_model(request: Request) -> Response:
        if request.path_params["model"] != model:
            raise ApiError(f"there is no model {request.path_params['model']}, only {model}", status=404)
        return JSONResponse(card)

    async def health(_: Request) -> Response:
        return Response()

    return Starlette(
        routes=[
            Route("/health", health),
            Route("/v1/models", models),
            Route("/v1/models/{model:path}", one_model),
            *(Route(path, posted(answer, model), methods=["POST"]) for path, answer in answers.items()),
        ],
        exception_handlers={ApiError: refusal, HTTPException: wrong_path(model, answers), Exception: failure},
    )


def posted(answer: Answer, model: str) -> Callable[[Request], Awaitable[Response]]:
    async def endpoint(request: Request) -> Response:
        fields = await fields_of(request)
        asked = fields.text("model", model)
        if asked != model:
            message = f"there is no model {asked}, only {model}"
            raise ApiError(message, param="model", status=404, code="model_not_found")
        answered = await unless_client_leaves(request, answer(fields))
        return JSONResponse(answered) if isinstance(answered, dict) else answered

    return endpoint


async def fields_of(request: Request) -> Fields:
    if request.headers.get("content-type", "").startswith("multipart/form-data"):
        form = await request.form()
        # `timestamp_granularities[]` can be there several times.
        return Fields(
            {name.removesuffix("[]"): form.getlist(name) if name.endswith("[]") else form[name] for name in form}
        )
    try:
        values = json.loads(await request.body())
    except ValueError as error:
        raise ApiError(f"the body is not JSON: {error}") from error
    if not isinstance(values, dict):
        raise ApiError("the body must be a JSON object")
    return Fields(values)


async def unless_client_leaves(request: Request, work: Awaitable[Any]) -> Any:
    """Ends the work as soon as nobody waits for it. The body has been read, so only the client's leave can follow."""
    working = asyncio.ensure_future(work)
    leaving = asyncio.ensure_future(request.receive())
    try:
        await asyncio.wait({working, leaving}, return_when=asyncio.FIRST_COMPLETED)
        return await working if working.done() else Response(status_code=CLIENT_GONE)
    finally:
        working.cancel()
        leaving.cancel()


def error_response(message: str, status: int, kind: str, param: str | None = None, code: str | None = None) -> Response:
    return JSONResponse({"error": {"message": message, "type": kind, "param": param, "code": code}}, status)


async def refusal(_: Request, error: Exception) -> Response:
    assert isinstance(error, ApiError)
    return error_response(str(error), error.status, "invalid_request_error", error.param, error.code)


def wrong_path(model: str, paths: Iterable[str]) -> Callable[[Request, Exception], Awaitable[Response]]:
    async def response(request: Request, error: Exception) -> Response:
        assert isinstance(error, HTTPException)
        message = f"{request.method} {request.url.path}: {error.detail}; {model} answers POST {', '.join(paths)}"
        return error_response(message, error.status_code, "invalid_request_error")

    return response


async def failure(_: Request, error: Exception) -> Response:
    # uvicorn prints where it happened.
    return error_response(f"the model failed: {error}", 500, "server_error")
