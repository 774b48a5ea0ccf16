"""An engine without a model, for benches, which computes as engines on GPUs do: each step writes one word for all requests
together, and takes longer the more there are. Further ones wait. A question says with `max_tokens` how many words it wants."""

import asyncio
import json
import os

BASE_S = 0.012
EACH_S = 0.0003
MOST = 64

running: dict[asyncio.Future, int] = {}
waiting: list[tuple[asyncio.Future, int]] = []
came = asyncio.Event()


async def compute() -> None:
    loop = asyncio.get_running_loop()
    while True:
        while waiting and len(running) < MOST:
            done, words = waiting.pop(0)
            if not done.cancelled():
                running[done] = words
        if not running:
            came.clear()
            await came.wait()
            continue
        began = loop.time()
        await asyncio.sleep(max(0, began + BASE_S + EACH_S * len(running) - loop.time()))
        for done in list(running):
            running[done] -= 1
            if done.cancelled() or running[done] <= 0:
                del running[done]
                if not done.cancelled():
                    done.set_result(None)


async def answer(question: dict, reader: asyncio.StreamReader) -> dict:
    words = question.get("max_tokens", 16)
    done = asyncio.get_running_loop().create_future()
    waiting.append((done, words))
    came.set()
    # Whoever leaves is computed no further.
    left = asyncio.ensure_future(reader.read(1))
    await asyncio.wait([done, left], return_when=asyncio.FIRST_COMPLETED)
    if not done.done():
        done.cancel()
        raise ConnectionError
    left.cancel()
    message = {"role": "assistant", "content": "word " * words}
    choice = {"index": 0, "message": message, "finish_reason": "stop"}
    usage = {"prompt_tokens": 8, "completion_tokens": words, "total_tokens": 8 + words}
    return {"id": "answer-1", "object": "chat.completion", "created": 0, "model": "tiny-llm", "choices": [choice], "usage": usage}


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        while head := await reader.readuntil(b"\r\n\r\n"):
            start, *lines = head.decode("latin-1").split("\r\n")
            headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
            body = await reader.readexactly(int(headers.get("content-length", 0)))
            reply: dict = {"object": "list", "data": [{"id": "tiny-llm", "object": "model"}]}
            if start.startswith("POST /v1/chat/completions "):
                reply = await answer(json.loads(body), reader)
            text = json.dumps(reply).encode()
            kind = b"HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n"
            writer.write(kind + b"content-length: %d\r\n\r\n" % len(text) + text)
            await writer.drain()
    except (asyncio.IncompleteReadError, ConnectionError):
        pass
    finally:
        writer.close()


async def main() -> None:
    server = await asyncio.start_server(serve, "127.0.0.1", int(os.environ["PORT"]), backlog=2048)
    await asyncio.gather(server.serve_forever(), compute())


asyncio.run(main())
