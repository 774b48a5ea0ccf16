/** Tests what `swarm/_ray_tune.py` reports of Ray Tune's trials. The parts of Ray that it uses are doubles. */
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import test from 'ava'

/** Passes results of two trials, the first of which has ended, to the callback, as Ray Tune does. */
const PROGRAM = `
import json, sys, types
def module(name, **names):
    sys.modules[name] = made = types.ModuleType(name)
    vars(made).update(names)
module("ray")
module("ray.tune", Callback=object)
module("ray.tune.result", AUTO_RESULT_KEYS=("pid", "config"))
sys.path.insert(0, sys.argv[1])
from swarm import _report
from swarm._ray_tune import MetricsCallback
reports = []
_report.report = lambda **report: reports.append(report)
trials = [types.SimpleNamespace(is_finished=lambda ended=ended: ended) for ended in (True, False)]
def pass_on(callback, result):
    callback.on_trial_result(iteration=1, trials=trials, trial=trials[1], result=result)
first, later = MetricsCallback(), MetricsCallback()
pass_on(first, {"loss": 0.5, "pid": 7, "config": {"x": 1}, "trial_id": "a1", "done": False, "note": "3"})
later.set_state(first.get_state())
pass_on(later, {"loss": 0.25})
print(json.dumps(reports))
`
const PACKAGE = fileURLToPath(new URL('.', import.meta.url))

test("the newest result of a search is reported without Ray's own entries, and a later attempt counts on", (t) => {
  const reports: unknown = JSON.parse(
    execFileSync('python3', ['-I', '-B', '-c', PROGRAM, PACKAGE], { encoding: 'utf8' })
  )
  const trials = { trials: 2, trials_ended: 1 }
  t.deepEqual(reports, [
    { step: 1, loss: 0.5, ...trials },
    { step: 2, loss: 0.25, ...trials }
  ])
})
