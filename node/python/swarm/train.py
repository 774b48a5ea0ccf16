"""Settings with which Ray Train keeps checkpoints in the run's storage and recovers from lost members.

Needs `ray[train]` and torch:

    trainer = TorchTrainer(
        train_loop,
        scaling_config=swarm.train.scaling_config(1, 2),
        torch_config=swarm.train.torch_config(),
        run_config=swarm.train.run_config("my-run"),
    )
"""

from __future__ import annotations

from typing import Any

# How long the workers wait for each other before they treat one as lost.
_TORCH_TIMEOUT_S = 10
_RESIZE_INTERVAL_S = 5
_MAX_FAILURES = 3
# By default Ray keeps all checkpoints, but the storage is limited.
_KEPT_CHECKPOINTS = 2


def run_config(name: str, max_failures: int = _MAX_FAILURES, **settings: Any) -> Any:
    """Returns a `RunConfig` that keeps the last two checkpoints in the run's storage.

    A later attempt of the job finds them there by `name`. `swarm job show` shows the metrics that the workers report.
    Other settings of `RunConfig` can be added and replace those of Swarm, except for `callbacks`, which are added.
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
    """Returns the run's storage as a file system for pyarrow and Ray Train."""
    from pyarrow.fs import FSSpecHandler, PyFileSystem

    from swarm import storage

    return PyFileSystem(FSSpecHandler(storage.filesystem()))


def scaling_config(fewest: int, most: int, **settings: Any) -> Any:
    """Returns a `ScalingConfig` for `most` workers. After a loss, training goes on with as few as `fewest`."""
    from ray.train import ScalingConfig

    workers = most if fewest == most else (fewest, most)
    elastic = {} if fewest == most else {"elastic_resize_monitor_interval_s": _RESIZE_INTERVAL_S}
    return ScalingConfig(**{"num_workers": workers, **elastic, **settings})


def torch_config(**settings: Any) -> Any:
    """Returns a `TorchConfig` with which workers notice the loss of a member after 10 s instead of 30 minutes."""
    from ray.train.torch import TorchConfig

    return TorchConfig(**{"timeout_s": _TORCH_TIMEOUT_S, **settings})


def metrics_callback() -> Any:
    """Returns a Ray Train callback that passes on the metrics of the first worker to `swarm.report`.

    The step is the metric `step` if there is one, otherwise `epoch`, otherwise the number of reports.
    """
    from swarm._ray_train import MetricsCallback

    return MetricsCallback()
