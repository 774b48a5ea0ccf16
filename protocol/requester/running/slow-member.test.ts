import test from 'ava'
import type { JobSpec } from '../../job-spec.ts'
import { EndCause, type Requirements } from '../../messages/messages.ts'
import { leadOf, leaseEnd, others, outcome } from '../_messages.ts'
import { bidOf, JOB, Script, specOf } from '../_script.ts'

/** A gang of three whose program has reported for 10 minutes. Steps take 1 s, and the slow member computes all the time. */
function heldUp(over: Partial<JobSpec> = {}, needs: Partial<Requirements> = {}, steps = 10_000) {
  const script = new Script().running(
    ['p1', 'p2', 'p3'],
    specOf({ replaceSlow: true, ...over }, { nodes: 3, minNodes: 1, ...needs })
  )
  const [slow = '', quick = ''] = others(script)
  const lead = leadOf(script)
  const pass = (beats: number): void => {
    for (let left = beats; left > 0; left--) {
      for (const peer of [lead, quick, slow]) beat(script, peer)
      script.pass(5_000)
    }
  }
  // The program loads its data for a minute, which it would have to do again.
  pass(12)
  const report = (number: number): void => {
    for (const [peer, seconds] of [
      [lead, 0.4],
      [quick, 0.5],
      [slow, 1]
    ] as const)
      script.receive(peer, {
        type: 'progress',
        job: JOB,
        attempt: 1,
        epoch: 7,
        number,
        step: 30 * number,
        metrics: { compute_s: number === 1 ? 60 : seconds, steps }
      })
    pass(6)
  }
  for (let number = 1; number <= 20; number++) report(number)
  return { script, lead, quick, slow, report }
}

const beat = (script: Script, peer: string, stored?: number): Script =>
  script.receive(peer, {
    type: 'heartbeat',
    job: JOB,
    attempt: 1,
    epoch: 7,
    count: 3,
    ...(stored === undefined ? {} : { stored })
  })

const lookups = ({ effects }: Script) => effects.filter(({ type }) => type === 'lookup').length

test('once the program has stored something, a quicker provider that is free takes the place of the slow one', (t) => {
  const { script, lead, slow } = heldUp()
  t.like(script.event('job:held-up'), { peer: slow, name: slow, replaces: true })
  t.is(lookups(script), 0)
  t.is(lookups(beat(script, lead, 1)), 1)
  script.candidates(['p1', 'p2', 'p3', 'p4', 'p5'])
  t.deepEqual(
    script.sent('jobOffer').map(({ to, body }) => [to, body.attempt]),
    [
      ['p4', 2],
      ['p5', 2]
    ],
    'members are not asked'
  )
  t.is(script.job().state, 'running', 'as long as nobody is free')
  script.receive('p4', bidOf({ attempt: 2, name: 'p4' }))
  t.is(script.job().state, 'salvaging')
  t.true(script.job().gangs[1]?.lost?.[slow]?.replaced)
  t.regex(String(script.event('job:replacing')?.['why']), /held up the others; .* min sooner/)
  for (const peer of ['p1', 'p2', 'p3']) script.receive(peer, leaseEnd(script, peer, { cause: EndCause.driverLost }))
  while (script.job().state === 'waiting') script.pass(100)
  t.is(script.job().state, 'offered')
  t.is(script.job().attempt, 2)
  t.true(
    script.sent('jobOffer').some(({ to }) => to === 'p4'),
    'it has bid for this attempt, so it does not answer gossip'
  )
})

test('nothing is asked for if the job does not allow it, cannot start again, or is nearly done', (t) => {
  for (const [title, { script, lead }] of [
    ['not allowed', heldUp({ replaceSlow: false })],
    ['all members are needed', heldUp({}, { minNodes: 0 })],
    ['no restarts', heldUp({ maxRestarts: 0 })],
    ['nearly done', heldUp({}, {}, 610)]
  ] as const) {
    t.is(lookups(beat(script, lead, 1)), 0, title)
    t.is(script.event('job:held-up') === undefined, title === 'nearly done', title)
  }
})

test('a lookup that ends after the start brings no offers', (t) => {
  t.deepEqual(heldUp().script.candidates(['p4']).sent('jobOffer'), [])
})

test('a program that has failed and is held does not start again', (t) => {
  const { script, lead } = heldUp({ times: { holdMs: 600_000 } })
  beat(script, lead, 1).candidates(['p4'])
  const held = { outcome: outcome(EndCause.failed), leftMs: 500_000 }
  script.receive(lead, { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count: 3, held })
  t.is(script.receive('p4', bidOf({ attempt: 2, name: 'p4' })).job().state, 'running')
})

test('after a restart of the requester, a slow member is still found', (t) => {
  const { script, lead, report } = heldUp({}, {}, 3_500)
  script.restart()
  for (let number = 21; number <= 40; number++) report(number)
  t.is(lookups(beat(script, lead, 1)), 1)
})

test('programs that store something all the time do not make the requester ask all the time', (t) => {
  const { script, lead } = heldUp()
  t.is(lookups(beat(script, lead, 1)), 1)
  t.is(lookups(beat(script, lead, 2)), 0)
})

test('a provider that is known to be as slow does not take the place', (t) => {
  const { script, lead } = heldUp({}, { family: 'resnet' })
  const run = (provider: string, stepsPerSecond: number) => ({
    family: 'resnet',
    gpu: '',
    gpus: 1,
    provider,
    stepsPerSecond
  })
  const runs = Array.from({ length: 10 }, () => [run('p1', 9), run('p2', 9), run('p3', 9), run('p4', 2)]).flat()
  script.report({ type: 'pastRuns', runs })
  beat(script, lead, 1).candidates(['p4', 'p5'])
  t.is(script.receive('p4', bidOf({ attempt: 2, name: 'p4' })).job().state, 'running')
  t.is(script.receive('p5', bidOf({ attempt: 2, name: 'p5' })).job().state, 'salvaging')
})

test('a bid that nobody asked for, or that comes long after the checkpoint, changes nothing', (t) => {
  const { script, lead } = heldUp()
  const bid = bidOf({ attempt: 2, name: 'p4' })
  t.is(script.receive('p4', bid).job().state, 'running')
  beat(script, lead, 1).candidates(['p4'])
  for (const peer of ['p1', 'p2', 'p3']) beat(script.pass(6_000), peer)
  t.is(script.receive('p4', bid).job().state, 'running')
})

/** For 20 minutes, the nodes measure 1 s for p1 and `computeMs` for p2. */
function measured(computeMs: number, { reporters = [] as string[], attempt = 1, lastStep = Infinity } = {}) {
  const script = new Script().running(['p1', 'p2'], specOf({}, { nodes: 2, durationMs: 0 }))
  for (let step = 1; step <= 240; step++) {
    for (const peer of reporters)
      script.receive(peer, {
        type: 'progress',
        job: JOB,
        attempt: 1,
        epoch: 7,
        number: step,
        step,
        metrics: { compute_s: 1 }
      })
    for (const [peer, ms] of Object.entries({ p1: 1000, p2: computeMs }))
      beat(script, peer).report({
        type: 'stepsMeasured',
        job: JOB,
        attempt,
        peer,
        step: 4 * Math.min(step, lastStep),
        computeMs: ms
      })
    script.pass(5_000)
  }
  return script
}

test('measured compute times name a much slower member, and are no progress reports', (t) => {
  const script = measured(2000)
  t.like(script.event('job:held-up'), { peer: 'p2' })
  t.is(script.event('job:progress'), undefined)
  t.like(measured(2000, { reporters: ['p1'] }).event('job:held-up'), { peer: 'p2' })
})

test("small differences, few steps and other attempts name nobody, and the program's own times win", (t) => {
  t.is(measured(1200).event('job:held-up'), undefined)
  for (const options of [{ lastStep: 3 }, { attempt: 2 }, { reporters: ['p1', 'p2'] }])
    t.is(measured(2000, options).event('job:held-up'), undefined)
})
