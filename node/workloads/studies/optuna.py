"""Serves Optuna's ask and tell to a study of Swarm: reads a JSON object per line from stdin, and writes a response per line.

It stores nothing. After a restart the node, which keeps the study's journal, tells it all results again. It ends when its
standard input is closed.
"""
import json
import math
import os
import signal
import sys
import warnings

# Ctrl+C and service managers send signals to the node's whole process group, but the node may still need this process.
for name in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
    signal.signal(name, signal.SIG_IGN)

warnings.filterwarnings("ignore")

from importlib.util import find_spec  # noqa: E402

import optuna  # noqa: E402
from optuna.distributions import CategoricalDistribution, FloatDistribution, IntDistribution  # noqa: E402
from optuna.trial import TrialState, create_trial  # noqa: E402

optuna.logging.set_verbosity(optuna.logging.ERROR)

STATES = {"completed": TrialState.COMPLETE, "stopped": TrialState.PRUNED, "failed": TrialState.FAIL}


class Missing(Exception):
    """Packages that a sampler needs are not installed."""


def distribution(spec):
    """Translates a distribution of the study into Optuna's."""
    if spec["type"] == "choice":
        return CategoricalDistribution(spec["values"])
    if spec["type"] == "int":
        return IntDistribution(int(spec["min"]), int(spec["max"]))
    return FloatDistribution(spec["min"], spec["max"], log=spec["type"] == "log")


def sampler(name, seed):
    """Makes a sampler. TPE uses a constant liar because trials run in parallel. GP needs additional packages."""
    if name == "gp":
        missing = [package for package in ("torch", "scipy") if find_spec(package) is None]
        if missing:
            raise Missing(" and ".join(missing))
        return optuna.samplers.GPSampler(seed=seed)
    return optuna.samplers.TPESampler(seed=seed, multivariate=True, constant_liar=True)


class Study:
    """The study and its running trials, by the numbers that Swarm gives them."""

    def __init__(self, call):
        # The seed differs after each restart. Otherwise the sampler would propose its first points again.
        seed = (int(call["seed"]) + int(call["trials"])) % 2**32
        direction = "minimize" if call["mode"] == "min" else "maximize"
        self.space = {name: distribution(spec) for name, spec in call["space"].items()}
        self.study = optuna.create_study(direction=direction, sampler=sampler(call["sampler"], seed))
        self.running = {}

    def ask(self, call):
        if call.get("params") is not None:
            self.study.enqueue_trial(call["params"])
        trial = self.study.ask(self.space)
        self.running[call["number"]] = trial
        return {"params": trial.params}

    def tell(self, call):
        """Takes the result of a trial. A trial from before a restart, which this process never proposed, is added as a whole."""
        state = STATES[call["state"]]
        reports = {int(step): value for step, value in call["reports"] if value is not None and math.isfinite(value)}
        value = call.get("value")
        if state != TrialState.FAIL and (value is None or not math.isfinite(value)):
            state = TrialState.FAIL
        if state == TrialState.PRUNED and not reports:
            state = TrialState.FAIL
        trial = self.running.pop(call["number"], None)
        if trial is None:
            self.study.add_trial(
                create_trial(
                    state=state,
                    params=call["params"],
                    distributions=self.space,
                    intermediate_values=reports,
                    value=value if state == TrialState.COMPLETE else None,
                )
            )
            return {}
        for step, reported in reports.items():
            trial.report(reported, step)
        self.study.tell(trial, value if state == TrialState.COMPLETE else None, state=state)
        return {}


def main():
    # Whatever else prints to standard output goes to standard error, so that only responses go to the node.
    responses = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    study = None
    for line in sys.stdin:
        call = json.loads(line)
        try:
            if call["op"] == "open":
                study = Study(call)
                response = {"version": optuna.__version__}
            else:
                response = getattr(study, call["op"])(call)
        except Missing as missing:
            response = {"missing": str(missing)}
        except Exception as error:  # The node decides what to do about it.
            response = {"error": f"{type(error).__name__}: {error}"}
        print(json.dumps(response), file=responses, flush=True)


if __name__ == "__main__":
    main()
