"""Makes Ray Data start sooner. Ray Data calls this because `RAY_DATA_EXECUTION_CALLBACKS` names it in every sandbox."""

import contextlib
import functools
import threading
import time

import ray
from ray.data._internal.execution.execution_callback import ExecutionCallback

# If the first block takes longer, Ray Data's own processes start before it.
_PATIENCE_S = 30


class _Late:
    """Keeps calls until `begin`, and then makes them in their order. Later ones are made at once.

    None is made after `ray.shutdown`, since it would start Ray again."""

    def __init__(self):
        self.has_begun = False
        self._calls = []
        self._lock = threading.RLock()

    def wrap(self, owner, name):
        """Replaces a method whose result nobody needs."""
        original = getattr(owner, name)

        @functools.wraps(original)
        def call(*args, **settings):
            with self._lock:
                if not self.has_begun:
                    self._calls.append(functools.partial(original, *args, **settings))
                    return None
            return original(*args, **settings) if ray.is_initialized() else None

        setattr(owner, name, staticmethod(call) if isinstance(vars(owner)[name], staticmethod) else call)

    def begin(self):
        with self._lock:
            self.has_begun = True
            calls, self._calls = self._calls, []
            for call in calls if ray.is_initialized() else ():
                with contextlib.suppress(Exception):
                    call()


_late = _Late()


def _delay_processes():
    """Lets Ray Data start its two own processes after its first block. One keeps statistics, and one shares the cluster
    among several data sets.

    Each of them imports Ray Data, which takes seconds of a core. The first would also take the worker that has imported
    it already from the task that reads the first block."""
    from ray.data._internal.cluster_autoscaler.default_autoscaling_coordinator import DefaultAutoscalingCoordinator
    from ray.data._internal.stats import _StatsManager

    for name in ("register_dataset_to_stats_actor", "update_execution_metrics", "update_iteration_metrics"):
        _late.wrap(_StatsManager, name)
    for name in ("request_resources", "cancel_request"):
        _late.wrap(DefaultAutoscalingCoordinator, name)
    ask = DefaultAutoscalingCoordinator.get_reserved_resources
    DefaultAutoscalingCoordinator.get_reserved_resources = lambda self: (
        ask(self) if _late.has_begun else self._cached_reserved_resources
    )


with contextlib.suppress(Exception):
    _delay_processes()


class Budget(ExecutionCallback):
    """Lets Ray Data use the whole cluster until its coordinator assigns it resources.

    The coordinator is a separate process that can take seconds to start if the CPU is busy. Without this, the first
    blocks of data would wait for it. It would also assign the whole cluster if there is only one data set.

    All of this uses internals of Ray. In versions without them it does nothing, and Ray Data waits as usual.
    """

    def __init__(self):
        self._started = time.monotonic()

    def before_execution_starts(self, executor):
        with contextlib.suppress(Exception):
            coordinator = executor._cluster_autoscaler._autoscaling_coordinator
            if not coordinator._cached_reserved_resources:
                alive = (node for node in ray.nodes() if node["Alive"])
                coordinator._cached_reserved_resources = {node["NodeID"]: node["Resources"] for node in alive}

    def on_execution_step(self, executor):
        if _late.has_begun:
            return
        try:
            has_output = any(operator.metrics.num_task_outputs_generated for operator in executor._topology)
        except Exception:
            has_output = True
        if has_output or time.monotonic() - self._started > _PATIENCE_S:
            _late.begin()

    def after_execution_succeeds(self, executor):
        _late.begin()

    def after_execution_fails(self, executor, error):
        _late.begin()
