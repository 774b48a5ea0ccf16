"""Ray Train configuration that saves checkpoints to the job's storage and recovers from lost members.

Requires `ray[train]` and torch:

    trainer = TorchTrainer(
        train_loop,
        scaling_config=swarm.train.scaling_config(1, 2),
        torch_config=swarm.train.torch_config(),
        run_config=swarm.train.run_config("my-run"),
    )
"""

from __future__ import annotations

import os
from typing import Any

# How long the workers wait for each other before they treat one as lost.
_TORCH_TIMEOUT_S = 10
_RESIZE_INTERVAL_S = 5
_MAX_FAILURES = 3
# By default Ray keeps all checkpoints, but the storage is limited.
_KEPT_CHECKPOINTS = 2


def run_config(name: str, max_failures: int = _MAX_FAILURES, **settings: Any) -> Any:
    """Returns a `RunConfig` that keeps the last two checkpoints in the job's storage.

    A restarted job finds them by `name`. `swarm job show` displays the metrics that the workers report.
    Additional `RunConfig` arguments override Swarm's defaults, except `callbacks`, which are added to Swarm's.
    """
    from ray import train

    return _run_config(train, metrics_callback(), max_failures, {"name": name, "storage_path": "train", **settings})


def _run_config(library: Any, callback: Any, max_failures: int, settings: dict[str, Any]) -> Any:
    """The `RunConfig` of Ray Train or Ray Tune, which are alike."""
    own = {
        "storage_filesystem": storage_filesystem(),
        "failure_config": library.FailureConfig(max_failures=max_failures),
        "checkpoint_config": library.CheckpointConfig(num_to_keep=_KEPT_CHECKPOINTS),
    }
    return library.RunConfig(**{**own, **settings, "callbacks": [callback, *settings.get("callbacks", [])]})


def storage_filesystem() -> Any:
    """Returns the job's storage as a file system for pyarrow and Ray Train."""
    from pyarrow.fs import FSSpecHandler, PyFileSystem

    from swarm import storage

    return PyFileSystem(FSSpecHandler(storage.filesystem()))


def scaling_config(fewest: int, most: int, **settings: Any) -> Any:
    """Returns a `ScalingConfig` for `most` workers. If workers are lost, training continues with as few as `fewest`."""
    from ray.train import ScalingConfig

    workers = most if fewest == most else (fewest, most)
    elastic = {} if fewest == most else {"elastic_resize_monitor_interval_s": _RESIZE_INTERVAL_S}
    return ScalingConfig(**{"num_workers": workers, **elastic, **settings})


def torch_config(**settings: Any) -> Any:
    """Returns a `TorchConfig` that makes workers detect a lost member after 10 s instead of 30 minutes.

    In a job that rides out outages, they wait 15 minutes.
    """
    from ray.train.torch import TorchConfig

    timeout_s = int(os.environ.get("SWARM_OUTAGE_TIMEOUT_S", _TORCH_TIMEOUT_S))
    return TorchConfig(**{"timeout_s": timeout_s, **settings})


def metrics_callback() -> Any:
    """Returns a Ray Train callback that forwards the first worker's metrics to `swarm.report`.

    The step is the `step` metric if present, otherwise `epoch`, otherwise the number of reports.
    """
    from swarm._ray_train import MetricsCallback

    return MetricsCallback()
