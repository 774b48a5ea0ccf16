/** Tests `_swarm_timing` with a stand-in for CUDA. `testnet/sync/step-times.system.test.ts` uses real torch. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'
import { openJobApi } from '../files/job-api/_listener.ts'
import { StepTimesCollector } from '../files/job-api/step-times.ts'

const PROGRAM = `
import contextlib, ctypes, json, sys, time
from types import SimpleNamespace as Has
from _swarm_timing.clocks import GpuClock
from _swarm_timing.timeline import Mark, Period, Timeline

now = due = 0
capturing = False
time.monotonic = lambda: now
hip = sys.argv[1] == "ROCm"
ctypes.CDLL = (
    {"torch.so": Has(hipThreadExchangeStreamCaptureMode=lambda _: 0)} if hip else
    {"libcuda.so.1": Has(cuThreadExchangeStreamCaptureMode=lambda _: 0)}
).get

class Cuda:
    device = set_device = contextlib.nullcontext
    def is_current_stream_capturing(): return capturing
    class Event:
        def __init__(self, enable_timing): assert not capturing
        def record(self): self.at = due
        def query(self): return self.at <= now
        def elapsed_time(self, end):
            assert self.query() and end.query()
            return (end.at - self.at) * 1000

torch = Has(cuda=Cuda, version=Has(hip=hip), _C=Has(__file__="torch.so"))
timeline = Timeline(GpuClock(torch, 0), lambda: Period(sent_bytes=now * 10))
# Python queues two steps at once. The second has collectives on two streams.
for due, name in zip((1, 41, 42, 44, 80, 50, 82, 84), "WAIT RESUME STEP WAIT RESUME WAIT RESUME STEP".split()):
    timeline.mark(Mark[name])
capturing = True
timeline.mark(Mark.STEP)
for now in (0, 1, 21, 42, 84):
    timeline.advance()
    print(json.dumps(timeline.summary()))
`

for (const platform of ['CUDA', 'ROCm'])
  test(`on ${platform}, times are the stream's and not Python's, and an unfinished wait is visible`, async (t) => {
    const env = { PATH: process.env['PATH'], PYTHONPATH: import.meta.dirname }
    const { stdout } = await promisify(execFile)('python3', ['-B', '-c', PROGRAM, platform], { env })
    const [, , waiting, , done] = stdout
      .trim()
      .split('\n')
      .map((line): unknown => JSON.parse(line))
    t.like(waiting, { total: { steps: 0 }, current: { computeMs: 1000, waitMs: 20_000, sentBytes: 210 } })
    t.like(done, {
      total: { steps: 2, computeMs: 6000, waitMs: 78_000, sentBytes: 840 },
      recent: { steps: 1, computeMs: 4000, waitMs: 38_000 }
    })
  })

const STEPS = `
import time
from _swarm_timing.sent import SentBytes
time.monotonic = lambda: 1
sent = SentBytes()
print(*(sent.read() for _ in range(3)))
`

for (const [title, counts, expected, left] of [
  ['bytes sent over streams are counted', [500, 600, 900], '0 100 400', 0],
  ['without streams, steps do not wait for the node', [undefined, 600, 900], '0 0 0', 2]
] as const)
  test(title, async (t) => {
    const { jobApi, url } = await openJobApi(t)
    const answers = [...counts]
    const agent = { ask: () => Promise.reject(new Error('no members')) }
    jobApi.add(
      new StepTimesCollector(
        agent,
        () => [],
        () => answers.shift()
      ).route
    )
    const env = { PATH: process.env['PATH'], PYTHONPATH: import.meta.dirname, SWARM_API: url }
    const { stdout } = await promisify(execFile)('python3', ['-B', '-c', STEPS], { env })
    t.deepEqual([stdout.trim(), answers.length], [expected, left])
  })
