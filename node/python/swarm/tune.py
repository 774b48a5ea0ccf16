"""Ray Tune configuration that saves an experiment to the job's storage, so that a restarted job can resume it.

Requires `ray[tune]`:

    tuner = swarm.tune.restore("my-search", objective) or tune.Tuner(
        objective,
        param_space={"rate": tune.loguniform(1e-4, 1e-1)},
        run_config=swarm.tune.run_config("my-search"),
    )
    results = tuner.fit()
"""

from __future__ import annotations

from typing import Any

_FOLDER = "tune"
_MAX_FAILURES = 3


def run_config(name: str, max_failures: int = _MAX_FAILURES, **settings: Any) -> Any:
    """Returns a `RunConfig` that keeps the experiment and each trial's last two checkpoints in the job's storage.

    A trial whose provider is lost resumes from its last checkpoint, up to `max_failures` times. `swarm job show`
    displays the most recent result across all trials. Additional `RunConfig` arguments override Swarm's defaults,
    except `callbacks`, which are added to Swarm's.
    """
    from ray import tune

    from swarm.train import _run_config

    return _run_config(tune, metrics_callback(), max_failures, {"name": name, "storage_path": _FOLDER, **settings})


def restore(name: str, trainable: Any, **settings: Any) -> Any:
    """Returns a `Tuner` that resumes the experiment of an earlier attempt, or None if there is none.

    `settings` are passed to `Tuner.restore`. Finished trials are kept, and failed trials are resumed.
    """
    from ray.tune import Tuner

    from swarm.train import storage_filesystem

    path, files = f"{_FOLDER}/{name}", storage_filesystem()
    if not Tuner.can_restore(path, storage_filesystem=files):
        return None
    return Tuner.restore(path, trainable, **{"storage_filesystem": files, "resume_errored": True, **settings})


def metrics_callback() -> Any:
    """Returns a Ray Tune callback that forwards trial results to `swarm.report`.

    The step is the number of results so far. `trials` and `trials_ended` are added to the latest result's metrics.
    """
    from swarm._ray_tune import MetricsCallback

    return MetricsCallback()
