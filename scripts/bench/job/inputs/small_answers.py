"""An HTTP server that costs almost nothing, so that a benchmark times what is in front of it."""

import asyncio
import os
import sys

RESPONSE = b"HTTP/1.1 200 OK\r\nconnection: keep-alive\r\ncontent-length: 64\r\n\r\n" + b"." * 64


class Responder(asyncio.Protocol):
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport
        self.unfinished = b""

    def data_received(self, data: bytes) -> None:
        *requests, self.unfinished = (self.unfinished + data).split(b"\r\n\r\n")
        self.transport.write(RESPONSE * len(requests))


async def serve(host: str, port: int) -> None:
    server = await asyncio.get_running_loop().create_server(Responder, host, port)
    await server.serve_forever()


asyncio.run(serve(sys.argv[1], int(os.environ["PORT"])))
