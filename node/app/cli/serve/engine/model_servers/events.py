"""Answers that arrive in parts, as OpenAI streams them."""

import json
from collections.abc import AsyncIterator
from typing import Any

from starlette.responses import StreamingResponse


def event_stream(events: AsyncIterator[dict[str, Any]]) -> StreamingResponse:
    """An error after the first event can only be told by another one."""

    async def lines() -> AsyncIterator[str]:
        try:
            async for event in events:
                yield f"data: {json.dumps(event)}\n\n"
        except Exception as error:
            failure = {"message": f"the model failed: {error}", "type": "server_error"}
            yield f"data: {json.dumps({'error': failure})}\n\n"
            raise
        yield "data: [DONE]\n\n"

    return StreamingResponse(lines(), media_type="text/event-stream")
