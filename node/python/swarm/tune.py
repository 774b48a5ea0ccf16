"""Settings with which Ray Tune keeps a search in the run's storage, so that a later attempt of the job goes on with it.

Needs `ray[tune]`:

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
    """Returns a `RunConfig` that keeps the search and the last two checkpoints of each trial in the run's storage.

    A trial whose provider is lost starts again from its last checkpoint, up to `max_failures` times. `swarm job show`
    shows the newest result of all trials. Other settings of `RunConfig` can be added and replace those of Swarm, except
    for `callbacks`, which are added.
    """
    from ray import tune

    from swarm.train import _run_config

    return _run_config(tune, metrics_callback(), max_failures, {"name": name, "storage_path": _FOLDER, **settings})


def restore(name: str, trainable: Any, **settings: Any) -> Any:
    """Returns a `Tuner` that goes on with the search of an earlier attempt, or None if there is none.

    `settings` are those of `Tuner.restore`. Trials that had ended are kept, and trials that failed are resumed.
    """
    from ray.tune import Tuner

    from swarm.train import storage_filesystem

    path, files = f"{_FOLDER}/{name}", storage_filesystem()
    if not Tuner.can_restore(path, storage_filesystem=files):
        return None
    return Tuner.restore(path, trainable, **{"storage_filesystem": files, "resume_errored": True, **settings})


def metrics_callback() -> Any:
    """Returns a Ray Tune callback that passes on the results of trials to `swarm.report`.

    The step is the number of results so far. `trials` and `trials_ended` are added to the metrics of the newest result.
    """
    from swarm._ray_tune import MetricsCallback

    return MetricsCallback()
