"""A callback that passes on the results of Ray Tune's trials."""

from ray.tune import Callback
from ray.tune.result import AUTO_RESULT_KEYS

from swarm import _report

# Ray adds these to the results.
LEFT_OUT = (*AUTO_RESULT_KEYS, "done", "trial_id", "should_checkpoint")


class MetricsCallback(Callback):
    """Passes on the newest result of all trials to Swarm."""

    def __init__(self):
        self._count = 0

    def on_trial_result(self, iteration, trials, trial, result, **info):
        self._count += 1
        own = _report.numbers_in({name: value for name, value in result.items() if name not in LEFT_OUT})
        ended = sum(one.is_finished() for one in trials)
        _report.report(step=self._count, **{"trials": len(trials), "trials_ended": ended, **own})

    def get_state(self):
        """What Ray Tune keeps of this with the search."""
        return {"count": self._count}

    def set_state(self, state):
        self._count = state["count"]
