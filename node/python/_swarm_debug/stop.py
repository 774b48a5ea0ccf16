"""The terminal of one stopped thread, until it resumes. `node/app/cli/debug/link.ts` describes the messages."""

from __future__ import annotations

import atexit
import bdb
import contextlib
import json
import os
import queue
import signal
import socket
import sys
import threading
from typing import Any

from _swarm_debug import waiting
from _swarm_hooks.ranks import launcher_ranks

CHUNK_CHARS = 16384
MAX_COMPLETIONS = 5000


class Stop:
    """It connects only when pdb reads, since commands from `.pdbrc` may resume without a prompt."""

    def __init__(self, debugger: Any, is_post_mortem: bool) -> None:
        self._is_post_mortem = is_post_mortem
        self._debugger = debugger
        self._thread = threading.get_ident()
        self._is_main = threading.current_thread() is threading.main_thread()
        self._unsent = ""
        self._connection: socket.socket | None = None
        self._reader: threading.Thread | None = None
        self._messages: queue.SimpleQueue[dict[str, str]] = queue.SimpleQueue()
        self._has_terminal = False
        self._is_closed = False
        self._handler = signal.getsignal(signal.SIGINT) if self._is_main else None
        if self._handler is not None:
            signal.signal(signal.SIGINT, self._on_signal)

    def write(self, text: str) -> int:
        self._unsent += text
        # An unfinished line may be a prompt.
        self._send_output(len(self._unsent) if len(self._unsent) > CHUNK_CHARS else self._unsent.rfind("\n") + 1)
        return len(text)

    def readline(self) -> str:
        output, newline, prompt = self._unsent.rpartition("\n")
        self._unsent = output + newline
        if self._has_terminal:
            self._send("prompt", prompt)
        while True:
            if self._connection is None:
                try:
                    self._connect()
                except bdb.BdbQuit:
                    # As at the end of its input, pdb returns to the program, which has its own error to report.
                    if self._is_post_mortem:
                        return ""
                    # `python -m pdb` would otherwise restart the program forever.
                    self._debugger._user_requested_quit = True
                    raise
            message = self._messages.get()
            kind, text = message["type"], message.get("text", "")
            if kind == "input":
                return text
            if kind == "cancel":
                raise KeyboardInterrupt
            if kind == "complete":
                self._send("completions", "\n".join(self._completions(text)))
            elif kind == "select":
                self._has_terminal = True
                if self._unsent == "":
                    self._debugger.print_stack_entry(self._debugger.stack[self._debugger.curindex])
                self._send_output(len(self._unsent))
                self._send("prompt", prompt)
            elif kind == "lost":
                self._disconnect()

    def close(self) -> None:
        self._is_closed = True
        self._send_output(len(self._unsent))
        self._disconnect()
        if self._handler is not None:
            signal.signal(signal.SIGINT, self._handler)
        if self._unsent:
            self._debugger.stdout.write(self._unsent)

    def _connect(self) -> None:
        # What the program has printed so far belongs before the prompt.
        with contextlib.suppress(AttributeError, OSError, ValueError):
            sys.stdout.flush()
        ranks = launcher_ranks(ignore="SLURM_PROCID")
        who = next((f"rank {rank}, " for rank in ranks), "") + f"pid {os.getpid()}"
        if not self._is_main:
            who += f", thread {threading.current_thread().name}"
        frame, line = self._debugger.stack[self._debugger.curindex]
        self._connection = waiting.connect(who, f"{frame.f_code.co_filename}:{line}")
        self._reader = threading.Thread(target=self._read, args=[self._connection], name="swarm-debug", daemon=True)
        self._reader.start()
        if getattr(self._debugger, "monitoring_tracer", None) is not None:
            # From Python 3.14, a debugger that has seen a thread end prints errors if it still traces at shutdown.
            atexit.unregister(self._debugger.stop_trace)
            atexit.register(self._debugger.stop_trace)
        self._send("stopped", who)

    def _disconnect(self) -> None:
        if self._connection is not None and self._reader is not None:
            # Unlike `close`, this wakes the reader, and also ends the copies in forked processes.
            with contextlib.suppress(OSError):
                self._connection.shutdown(socket.SHUT_RDWR)
            self._reader.join()
            self._connection.close()
        self._connection, self._has_terminal = None, False

    def _send_output(self, length: int) -> None:
        if self._has_terminal:
            text, self._unsent = self._unsent[:length], self._unsent[length:]
            for at in range(0, length, CHUNK_CHARS):
                self._send("output", text[at : at + CHUNK_CHARS])

    def _send(self, kind: str, text: str) -> None:
        assert self._connection is not None
        # The first line break ends a message that Ctrl+C has cut short.
        line = f"\n{json.dumps({'type': kind, 'text': text})}\n"
        # The reader reports a lost connection.
        with contextlib.suppress(OSError):
            self._connection.sendall(line.encode(), socket.MSG_NOSIGNAL)

    def _read(self, connection: socket.socket) -> None:
        with contextlib.suppress(OSError, ValueError), connection.makefile("rb") as lines:
            for message in map(json.loads, lines):
                if message["type"] == "interrupt":
                    self._interrupt()
                else:
                    self._messages.put(message)
        self._messages.put({"type": "lost"})

    def _interrupt(self) -> None:
        if self._handler is not None:
            signal.pthread_kill(self._thread, signal.SIGINT)
            return
        with contextlib.suppress(ImportError):
            import ctypes

            if not self._is_closed:
                error: Any = ctypes.py_object(KeyboardInterrupt)
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(self._thread), error)

    def _on_signal(self, *_: object) -> None:
        # Outside of its command loop, pdb would pass the exception on to the program.
        if self._debugger.allow_kbdint and not self._is_closed:
            raise KeyboardInterrupt

    def _completions(self, word: str) -> list[str]:
        try:
            return sorted(set(self._debugger.complete_p(word, word, 0, len(word))))[:MAX_COMPLETIONS]
        except Exception:
            # It runs the program's properties.
            return []
