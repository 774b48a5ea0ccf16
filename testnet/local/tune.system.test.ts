/** Studies on real providers that survive the loss of a provider and of the requester's node. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import type { LogEvent } from '../../node/core/events/events.ts'
import type { StudyView } from '../../node/workloads/studies/view.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

const TRIALS = 8
/** Most steps between two rungs: from step 3 to step 9. */
const RUNG = 6

/**
 * A trial that needs no packages. Its loss follows from its parameter and its step. Its last steps take longer, so that it
 * still runs when its provider is killed after the second rung.
 */
const PROGRAM = `
import math, time
from swarm import trial
rate = trial.params(rate=1)['rate']
step, _ = trial.load() or (0, None)
print('begins after step', step, flush=True)
while step < trial.max_step(9):
    step += 1
    time.sleep(0.3 if step <= 3 else 1)
    trial.report(step, loss=abs(math.log10(rate) + 2) + 1 / step, state=b'kept')
`
const STUDY = `name: both
job: {command: python main.py, cpus: 1, memory: 400MB, ray: none, maxTime: 10m}
space: {rate: {type: log, min: 1e-4, max: 1}}
searcher: {name: random, seed: 5}
metric: loss
trials: ${TRIALS}
scheduler: {name: asha, grace: 1, max: 9}
`

let stage: Stage
test.before(async () => {
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 3, requesters: 1, seed: 19 })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} a provider and the study’s own node are killed at once, and every trial continues from its last rung and ends`, async (t) => {
  const { requester, testnet } = stage
  const folder = stage.folder(PROGRAM)
  writeFileSync(join(folder, 'study.yaml'), STUDY)
  const args = ['tune', join(folder, 'study.yaml'), '--output', stage.output(), '--detach']
  const begun = await stage.swarm(requester, ...args)
  t.is(begun.code, 0, begun.stderr)
  // A loss costs at most one rung if the checkpoint has been copied to the requester, so the test waits for that.
  const judged = new Set<string | undefined>()
  const isKept = ({ event, job, step, room }: LogEvent): boolean => {
    if (event === 'job:progress' && Number(step) >= 3) judged.add(job)
    return event === 'storage:copied' && room === 'storage' && judged.has(job)
  }
  const { job = '' } = await stage.event(requester, isKept, 'a copy of a checkpoint of the second rung')
  const [{ peer } = { peer: '' }] = (await stage.view(requester, job)).members
  const lost = stage.byPeer(peer)
  await Promise.all([testnet.kill(lost), testnet.kill(requester)])
  await testnet.start(requester)

  const { code, stdout, stderr } = await stage.start(requester, ['tune', 'watch', 'both', '--json']).ended
  t.is(code, 0, stderr)
  const { state, trials } = JSON.parse(stdout) as StudyView
  t.is(state, 'completed')
  t.is(trials.length, TRIALS)
  const summary = JSON.stringify(trials.map(({ phase, losses, redone, reason }) => ({ phase, losses, redone, reason })))
  t.true(
    trials.every(({ phase }) => phase === 'completed' || phase === 'stopped'),
    summary
  )
  const moved = trials.filter(({ losses }) => losses > 0)
  t.true(moved.length > 0 && moved.every(({ redone }) => redone <= RUNG), summary)
  const shown = await stage.swarm(requester, 'tune', 'show', 'both')
  t.regex(shown.stdout, /study +both, completed\nbest +trial \d: loss /)
  await testnet.start(lost)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} the reports of a trial that ran while the study’s own node was down are not lost`, async (t) => {
  const { requester, testnet } = stage
  const folder = stage.folder(`import time\ntime.sleep(2)\n${PROGRAM}`)
  writeFileSync(
    join(folder, 'study.yaml'),
    STUDY.replace('name: both', 'name: away').replace(/trials: \d+/, 'trials: 1')
  )
  const since = Date.now()
  const begun = await stage.swarm(requester, 'tune', join(folder, 'study.yaml'), '--output', stage.output(), '--detach')
  t.is(begun.code, 0, begun.stderr)
  const isBegun = ({ event, t: at }: LogEvent): boolean => event === 'job:started' && at >= since
  const { job = '' } = await stage.event(requester, isBegun, 'the trial')
  const [{ peer } = { peer: '' }] = (await stage.view(requester, job)).members
  await testnet.kill(requester)
  const hasExited = (one: { event: string; job?: string }): boolean => one.event === 'program:exited' && one.job === job
  await stage.event(stage.byPeer(peer), hasExited, 'the end of its program')
  await testnet.start(requester)

  const { code, stdout, stderr } = await stage.start(requester, ['tune', 'watch', 'away', '--json']).ended
  t.is(code, 0, stderr)
  const { trials } = JSON.parse(stdout) as StudyView
  t.like(trials[0], { phase: 'completed', step: 9, losses: 0, redone: 0 }, JSON.stringify(trials))
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})
