"""An engine without a model, for benches. It answers in the shapes of OpenAI's API, and a question says how:
`max_tokens` words with `pause` seconds between them, and the first after `delay` seconds."""

import asyncio
import json
import os

MODEL = {"id": "tiny-llm", "object": "model", "created": 0, "owned_by": "bench"}


def chunk(text: str) -> bytes:
    body = text.encode()
    return b"%x\r\n%s\r\n" % (len(body), body)


async def answer(question: dict, writer: asyncio.StreamWriter) -> None:
    await asyncio.sleep(question.get("delay", 0))
    # The first word comes in the same packet. Otherwise some routers hold it back until the head is acknowledged, 40 ms later.
    before = b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\ntransfer-encoding: chunked\r\n\r\n"
    head = {"id": "answer-1", "object": "chat.completion.chunk", "created": 0, "model": MODEL["id"]}
    for at in range(question.get("max_tokens", 1)):
        if at > 0:
            await asyncio.sleep(question.get("pause", 0))
        choice = {"index": 0, "delta": {"role": "assistant", "content": "word "}, "finish_reason": None}
        writer.write(before + chunk("data: " + json.dumps({**head, "choices": [choice]}) + "\n\n"))
        before = b""
        await writer.drain()
    writer.write(before + chunk("data: [DONE]\n\n") + b"0\r\n\r\n")
    await writer.drain()


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        while head := await reader.readuntil(b"\r\n\r\n"):
            start, *lines = head.decode("latin-1").split("\r\n")
            headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
            body = await reader.readexactly(int(headers.get("content-length", 0)))
            if start.startswith("POST /v1/chat/completions "):
                await answer(json.loads(body), writer)
                continue
            # Routers also ask for health, models and tokens.
            reply = json.dumps({"object": "list", "data": [MODEL], "tokens": [1], "count": 1}).encode()
            kind = b"HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n"
            writer.write(kind + b"content-length: %d\r\n\r\n" % len(reply) + reply)
            await writer.drain()
    except (asyncio.IncompleteReadError, ConnectionError):
        pass
    finally:
        writer.close()


async def main() -> None:
    server = await asyncio.start_server(serve, "127.0.0.1", int(os.environ["PORT"]), backlog=2048)
    await server.serve_forever()


asyncio.run(main())
