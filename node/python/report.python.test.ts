import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'
import { openJobApi } from '../files/job-api/_listener.ts'
import { type ProgramReport, Reporter, reportRoute } from '../files/job-api/report.ts'

const PACKAGE = import.meta.dirname
const PROGRAM = `
import swarm, sys

# The node of this test may stand still for longer than a program waits for one.
swarm._report._TIMEOUT_S = 120

class Tensor:
    def __float__(self):
        raise RuntimeError("a Tensor with 2 elements cannot be converted to Scalar")
    __int__ = __float__

for step in (None, "a", float("nan"), float("inf"), 10**5000, -1, Tensor()):
    for _ in range(2):
        assert swarm.report(step=step, loss=0.5)
assert swarm.report(step=7, loss=0.25, large=10**400, many=Tensor(), text="a", none=None)
sys.stderr.close()
assert swarm.report(step=8, loss=0.25, other=None)
`

test('a report never fails a program: invalid values are left out, with one warning each', async (t) => {
  const { jobApi, url } = await openJobApi(t)
  const sent: ProgramReport[] = []
  const reporter = new Reporter((report) => void sent.push(report))
  t.teardown(() => reporter.stop())
  jobApi.add(reportRoute(reporter))
  const env = { ...process.env, SWARM_API: url, PYTHONPATH: PACKAGE, PYTHONDONTWRITEBYTECODE: '1' }
  const { stderr } = await promisify(execFile)('python3', ['-S', '-W', 'error', '-c', PROGRAM], { env })
  reporter.flush()
  t.deepEqual(sent[0], { step: 0, metrics: { loss: 0.5 } })
  t.deepEqual(sent.at(-1), { step: 8, metrics: { loss: 0.25 } })
  const warnings = stderr.trim().split('\n')
  t.is(new Set(warnings).size, warnings.length, 'each warning comes once')
  for (const value of [
    'the step: this NoneType',
    'large: float() does not accept this int',
    'many: float() does not accept this Tensor'
  ])
    t.true(stderr.includes(`ignores ${value}`), stderr)
})
