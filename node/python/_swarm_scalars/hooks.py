"""Wraps the functions through which libraries log. The program's own calls, results and errors stay the same."""

from __future__ import annotations

import functools
import glob
import os
import sys
import threading
import weakref
from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from _swarm_root import PROJECT, SUBDIR

from .events import EventFile, scalars_in
from .sender import Sender

_WORK = os.path.join(PROJECT, SUBDIR, "")
_sender = Sender()
_thread = threading.local()


def _observe(owner: Any, name: str, observer: Callable[..., None]) -> None:
    """Calls `observer` with the result and arguments of each call, except for calls inside another observed one.

    So a logger that writes for TensorBoard counts once.
    """
    original = getattr(owner, name)

    @functools.wraps(original)
    def observed(*args: Any, **kwargs: Any) -> Any:
        if _sender.is_off or getattr(_thread, "is_inside", False):
            return original(*args, **kwargs)
        _thread.is_inside = True
        try:
            result = original(*args, **kwargs)
        finally:
            _thread.is_inside = False
        try:
            observer(result, *args, **kwargs)
        except Exception as error:
            _sender.fail(error)
        return result

    setattr(owner, name, observed)


def _run_of(folder: object) -> str:
    """Sweeps change the working directory, and use the same relative name in each."""
    path = str(folder)
    with suppress(OSError):
        path = path if "://" in path else os.path.abspath(path)
    return path[len(_WORK) :] if path.startswith(_WORK) else path


def _add_event(run: str, event: Any) -> None:
    for tag, value in scalars_in(event):
        _sender.add(run, tag, event.step, value)


def _add_numbers(run: str, step: int, values: Mapping[str, Any]) -> None:
    for tag, value in values.items():
        if not isinstance(value, (str, bytes)):
            # Logs may hold anything. Unlike `float`, `item` does not warn about a tensor with a gradient.
            with suppress(Exception):
                _sender.add(run, str(tag), int(step), float(value.item() if hasattr(value, "item") else value))


def event_writer(module: Any) -> None:
    """Torch and tensorboardX write their files only every two minutes, so events are taken on their way there."""
    runs: weakref.WeakKeyDictionary[Any, str] = weakref.WeakKeyDictionary()

    def on_event(_: None, writer: Any, event: Any) -> None:
        if writer not in runs:
            runs[writer] = _run_of(writer.get_logdir())
        _add_event(runs[writer], event)

    _observe(module.EventFileWriter, "add_event", on_event)
    _observe(module.EventFileWriter, "close", lambda *_: _sender.flush())


def tensorflow(module: Any) -> None:
    """TensorFlow writes events in C++, also from compiled graphs, so its files are read."""
    known: set[str] = set()

    def follow(run: str, file: EventFile, writer: weakref.ref[Any], is_exiting: bool) -> None:
        alive = writer() if is_exiting else None
        if alive is not None:
            with suppress(Exception):
                alive.flush()
        for record in file.new_records():
            _add_event(run, sys.modules["tensorflow.core.util.event_pb2"].Event.FromString(record))

    def files_in(run: str) -> set[str]:
        return set(glob.glob(f"{glob.escape(os.path.abspath(run))}/events.out.tfevents.*.{os.getpid()}.*"))

    create = module.create_file_writer_v2

    @functools.wraps(create)
    def create_file_writer(logdir: Any, *args: Any, **kwargs: Any) -> Any:
        # An earlier run may have had the same process id.
        with suppress(Exception):
            known.update(files_in(str(logdir)))
        writer = create(logdir, *args, **kwargs)
        with suppress(Exception):
            for path in files_in(str(logdir)) - known:
                _sender.sources.append(functools.partial(follow, _run_of(logdir), EventFile(path), weakref.ref(writer)))
                _sender.start()
        return writer

    module.create_file_writer_v2 = create_file_writer


def trainer(module: Any) -> None:
    """Takes what goes into `trainer_state.json`, before callbacks change it. Their own writers count too."""
    original = module.CallbackHandler.on_log

    @functools.wraps(original)
    def on_log(self: Any, args: Any, state: Any, control: Any, logs: Any, *more: Any, **kwargs: Any) -> Any:
        with suppress(Exception):
            if state.is_world_process_zero:
                _add_numbers(_run_of(args.output_dir), state.global_step, logs)
        return original(self, args, state, control, logs, *more, **kwargs)

    module.CallbackHandler.on_log = on_log


def trainer_tensorboard(module: Any) -> None:
    """Hides the copy that the Trainer writes under other names."""
    _observe(module.TensorBoardCallback, "on_log", lambda *_, **__: None)


def lightning(module: Any) -> None:
    """Observes each logger class, including those of other packages."""
    last: tuple[object, object, object] = (None, None, None)
    calls: Counter[str] = Counter()

    def on_metrics(_: None, logger: Any, metrics: Any = None, step: Any = None, *__: Any, **___: Any) -> None:
        nonlocal last
        # Lightning passes the same dictionary to each of its loggers.
        is_copy = last[0] is metrics and last[1] == step and last[2] != id(logger)
        if is_copy or not isinstance(metrics, Mapping):
            return
        last = (metrics, step, id(logger))
        # Asking another rank's logger for its directory would fix its version number.
        if getattr(module.rank_zero_only, "rank", 0) == 0:
            # The TensorBoard logger writes this placeholder by itself.
            shown = {tag: value for tag, value in metrics.items() if tag != "hp_metric" or value != -1}
            run = _run_of(logger.log_dir or type(logger).__name__)
            # `fabric.log` needs no step, and points with the same one would replace each other.
            _add_numbers(run, calls[run] if step is None else step, shown)
            calls[run] += 1

    def on_subclass(cls: Any, **kwargs: Any) -> None:
        super(module.Logger, cls).__init_subclass__(**kwargs)
        # Cloudpickle copies such a class with its methods, and the wrapper cannot be pickled.
        if cls.__module__ == "__main__" or "<locals>" in cls.__qualname__:
            return
        if isinstance(vars(cls).get("log_metrics"), type(on_metrics)):
            _observe(cls, "log_metrics", on_metrics)

    module.Logger.__init_subclass__ = classmethod(on_subclass)  # type: ignore[arg-type]  # Python 3.7 has no `/`
