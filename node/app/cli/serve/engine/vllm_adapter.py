"""ASGI middleware for `swarm serve --adapter`. It hides the base model, which vLLM lists first and uses by default."""

import json
import os
from collections.abc import Awaitable, Callable
from typing import Any

Message = dict[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]

# Its name in `engines/adapter.ts`.
BASE = "base"


class OnlyAdapter:
    def __init__(self, app: Callable[[Message, Receive, Send], Awaitable[None]]) -> None:
        self.app = app

    async def __call__(self, scope: Message, receive: Receive, send: Send) -> None:
        if (scope.get("method"), scope.get("path")) == ("GET", "/v1/models"):
            return await self.list_models(scope, receive, send)
        if scope.get("method") != "POST":
            return await self.app(scope, receive, send)
        parts = [await receive()]
        while parts[-1].get("more_body"):
            parts.append(await receive())
        if parts[-1]["type"] == "http.disconnect":
            return None
        body = with_model(b"".join(part.get("body", b"") for part in parts))
        pending = [{"type": "http.request", "body": body}]

        async def replay() -> Message:
            return pending.pop() if pending else await receive()

        await self.app(scope, replay, send)

    async def list_models(self, scope: Message, receive: Receive, send: Send) -> None:
        messages: list[Message] = []

        async def collect(message: Message) -> None:
            messages.append(message)

        await self.app(scope, receive, collect)
        start, body = messages[0], b"".join(message.get("body", b"") for message in messages)
        if start["status"] == 200:
            listed = json.loads(body)
            # The base model's entry has the context length.
            body = json.dumps({**listed, "data": [{**listed["data"][0], "id": os.environ["MODEL_ADAPTER"]}]}).encode()
        await send({**start, "headers": [header for header in start["headers"] if header[0] != b"content-length"]})
        await send({"type": "http.response.body", "body": body})


def with_model(body: bytes) -> bytes:
    try:
        request = json.loads(body)
    except ValueError:
        return body
    if not isinstance(request, dict) or request.get("model") not in (None, "", BASE):
        return body
    return json.dumps({**request, "model": os.environ["MODEL_ADAPTER"]}).encode()
