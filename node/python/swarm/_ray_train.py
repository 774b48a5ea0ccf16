"""A callback that passes on what the workers of Ray Train report."""

import contextlib

from ray.train import UserCallback

from swarm import _report

# Programs that set RAY_TRAIN_CALLBACKS themselves name it here, as the manual says.
# It uses internals that older versions of Ray lack.
with contextlib.suppress(ImportError):
    from _swarm_ray.train import Recovery as Recovery


class MetricsCallback(UserCallback):
    """Passes on the metrics of a training run to Swarm."""

    def __init__(self):
        self._count = 0

    def after_report(self, run_context, metrics, checkpoint):
        """Calls `swarm.report` with what the worker of rank 0 reported."""
        self._count += 1
        first = dict(metrics[0]) if metrics else {}
        numbers = _report.numbers_in(first)
        step = numbers.pop("step", numbers.get("epoch", self._count))
        _report.report(step=max(0, int(step)), **numbers)
