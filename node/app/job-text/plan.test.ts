import test from 'ava'
import pc from 'picocolors'
import {
  dataLines,
  planNotes,
  type PlanRow,
  planTable,
  readinessLine,
  savedLine,
  timeLine,
  withRelation
} from './plan.ts'
import { classify } from '../../../protocol/requester/audience.ts'
import type { Job } from '../../../protocol/requester/job.ts'
import { specOf } from '../../../protocol/requester/_script.ts'
import { rangeField } from '../../../protocol/requester/payment/prices.ts'
import { parseGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'

const row = (name: string, startWaitMs: number, role: PlanRow['role'] = 'member'): PlanRow => ({
  peer: name,
  name,
  region: 'eu',
  role,
  units: ['cpu:0'],
  model: 'cpu',
  priceMicroPerGpuHour: 0,
  startWaitMs,
  transferMs: 0,
  completionMs: 0,
  versions: { swarm: '', ray: '', python: '', arch: '' }
})
const sink = { colors: pc.createColors(false) }
const rows = [row('birch-otter', 0), row('amber-crane', 29_500), row('dune-lynx', 300_000, 'spare')]

test('a plan shows whether the environment of each provider is ready, or how long building it takes', (t) => {
  const lines = planTable(sink, rows, [], 'packages').split('\n')
  t.regex(lines[0] ?? '', /ENVIRONMENT\s+READY IN\s+CHOSEN/)
  t.regex(lines[1] ?? '', /birch-otter .* ready\s+now/)
  t.regex(lines[2] ?? '', /amber-crane .* needs a build, usually 30 s\s+29\.5 s/)
  t.regex(lines[3] ?? '', /dune-lynx .* needs a build, usually 5 min\s+5 min\s+spare/)
  t.notRegex(planTable(sink, rows, []), /ENVIRONMENT/, 'not shown for a job without requirements')
})

test('a plan shows what each provider still has to fetch of the image, and how long that takes', (t) => {
  const rows = [row('birch-otter', 0), { ...row('amber-crane', 290_000), imageBytes: 3_500_000_000 }]
  const lines = planTable(sink, rows, [], 'image').split('\n')
  t.regex(lines[0] ?? '', /IMAGE\s+READY IN\s+CHOSEN/)
  t.regex(lines[1] ?? '', /birch-otter .* ready\s+now/)
  t.regex(lines[2] ?? '', /amber-crane .* downloads 3\.5 GB, about 5 min/)
  t.is(readinessLine(rows, 'image'), 'image: ready on birch-otter; amber-crane downloads 3.5 GB, about 5 min')
})

test('a plan shows how long the program will probably run, if that is known', (t) => {
  const expected = { ms: 3_600_000, leastMs: 2_400_000, mostMs: 10_800_000 }
  const [known, unknown] = rows as [PlanRow, PlanRow]
  const lines = planTable(sink, [{ ...known, expected }, unknown], []).split('\n')
  t.regex(lines[0] ?? '', /EST\. TIME\s+READY IN/)
  t.regex(lines[1] ?? '', /60 min \(40 min to 3 h\)\s+now/)
  t.notRegex(planTable(sink, rows, []), /EST\. TIME/)
})

test('a plan says so if a provider was chosen to learn how fast it is', (t) => {
  const [chosen, other] = rows as [PlanRow, PlanRow]
  const lines = planTable(sink, [{ ...chosen, isTrial: true }, other], []).split('\n')
  t.regex(lines[1] ?? '', /✓ to measure its speed$/)
  t.notRegex(lines[2] ?? '', /measure/)
})

test('the line about environments covers only the chosen providers', (t) => {
  t.is(readinessLine(rows, 'packages'), 'environment: ready on birch-otter; amber-crane needs a build, usually 30 s')
  t.is(readinessLine([row('a', 0), row('b', 0)], 'packages'), 'environment: ready')
  t.is(readinessLine([row('a', 7_000)], 'packages'), 'environment: a needs a build, usually 7 s')
})

test('the lines about data sets name the chosen providers where a program does not see all files at once', (t) => {
  const rowWith = (name: string, dataFiles: string, role?: PlanRow['role']): PlanRow => ({
    ...row(name, 0, role),
    versions: { swarm: '', ray: '', python: '', arch: '', dataFiles }
  })
  t.deepEqual(dataLines([rowWith('a', 'waits'), rowWith('b', 'whole', 'spare')]), [])
  t.deepEqual(dataLines([rowWith('a', 'waits'), rowWith('b', 'whole'), rowWith('c', 'whole')]), [
    'the program starts once all its data has been transferred to b and c'
  ])
})

test('a plan says where saved files are copied to', (t) => {
  t.regex(
    savedLine([row('a', 0), row('spare', 0, 'spare')]),
    /copied to this machine .* up to 50 GiB.*; backups pause while/
  )
  t.regex(savedLine([row('a', 0), row('b', 0)]), /copied to a second provider .* is lower$/)
})

test('a plan says when the program begins and how long the slowest provider will take, or that nobody knows', (t) => {
  t.is(timeLine(rows), 'expected time: unknown until the first run, starts in 30 s')
  const expected = { ms: 3_600_000, leastMs: 2_400_000, mostMs: 10_800_000 }
  const [first, second] = rows as [PlanRow, PlanRow]
  const known = [
    { ...first, expected: { ...expected, ms: 60_000 } },
    { ...second, startWaitMs: 0, expected }
  ]
  t.is(timeLine(known), 'expected time: 60 min (40 min to 3 h), starts immediately')
  const [slow] = known as [PlanRow]
  t.regex(timeLine([{ ...slow, dataMs: 600_000 }]), /, data transfer takes 10 min unless cached$/)
})

test('the plan shows the links that are known, and says if others are not', (t) => {
  const linked = ['a', 'b'].map((name) => ({ ...row(name, 0), link: { mbps: 38.2, rttMs: 40.6, peers: 1 } }))
  t.deepEqual(planNotes({}, linked, false), ['link between the providers in earlier jobs: 38 Mbit/s, 41 ms round trip'])
  t.regex(planNotes({}, [...linked, row('c', 0)], false).join(), /^slowest link .* not measured yet$/)
  t.regex(planTable(sink, linked, []), /LINK.*\n.*38 Mbit\/s, 41 ms/)
  t.deepEqual(planNotes({}, rows, false), [])
})

test('the plan states the shortest time that a member keeps the job without this machine', (t) => {
  const rows = [
    row('friend', 0),
    { ...row('brief', 0), survivesAbsenceMs: 3_600_000 },
    { ...row('capped', 0), survivesAbsenceMs: 7_200_000 },
    { ...row('stranger', 0, 'spare'), survivesAbsenceMs: 600_000 }
  ]
  t.regex(planNotes({}, rows, false).join(), /^the job survives 1 h without this machine/)
  t.deepEqual(planNotes({}, rows.slice(0, 1), false), [])
})

test('a plan says where a job survives less than five minutes of outage', (t) => {
  const note = (others: PlanRow[], isElastic = false): string =>
    planNotes({}, [row('anna', 0), ...others], isElastic)
      .filter((line) => line.includes('without a link'))
      .join()
  const ben = row('ben', 0)
  const paid = { ...ben, priceMicroPerGpuHour: 1, payment: { currency: 'USD' } }
  t.regex(note([paid]), /paid lease.* less than 1 min/)
  t.is(
    note([ben]) + note([{ ...paid, advanceMs: 3_600_000 }]) + note([paid], true) + note([{ ...paid, role: 'spare' }]),
    ''
  )
})

test('the plan of a range shows the cost of its maximum at the highest price', (t) => {
  const note = (hasCeiling: boolean, limit = {}): string => {
    const prices = [{ currency: 'USD', lowestMicro: 0, highestMicro: 500_000 }]
    const spec = specOf(
      { prices, hasCeiling },
      { nodes: 1, maxNodes: 8, termMs: 7_200_000, gpus: parseGpuRequest('A100:2'), ...limit }
    )
    return planNotes(rangeField({ spec } as Job), [row('anna', 0)], false).join('\n')
  }
  t.regex(note(true), /highest cost: 8.00 USD per hour with 8 providers, 16.00 USD for the --max-time of 2h/)
  t.regex(note(false), /highest cost at current prices: 8.00 USD/)
  t.regex(note(false, { maxPriceMicroPerGpuHour: 2_000_000, limitUnit: 'USD' }), /highest cost: 32.00 USD/)
})

test('in a private network a plan says member, while its JSON keeps the released value', (t) => {
  const contacts = { mine: [], friends: { anna: 'anna' }, banned: [] }
  const inLab = (name: string): PlanRow => ({ ...row(name, 0), ...classify({ ...contacts, isPrivate: true }, name) })
  t.regex(planTable(sink, [inLab('anna'), inLab('ben')], []), /anna +friend .*\n.*ben +member /)
  t.is(withRelation('ben', inLab('ben')), 'member ben')
  t.is(inLab('ben').relation, 'stranger')
  t.is(withRelation('ben', classify(contacts, 'ben')), 'stranger ben')
})

const member = (name: string, model: string, gpus = 1): PlanRow => ({
  ...row(name, 0),
  model,
  units: Array.from({ length: gpus }, (_, index) => `gpu:${index}`)
})

test('a total of GPUs is listed by provider', (t) => {
  const rows = [member('tower', 'a100', 4), member('desk', 'a100'), member('mini', 'a100')]
  t.is(planNotes({ totalGpus: 6 }, rows, false, true)[0], '6 GPUs: 4 on tower, 1 on desk, 1 on mini')
})

test('the plan of a training names the flags that leave out a member that slows it down', (t) => {
  const warning = (rows: PlanRow[], planned = {}, isPerNode = true): string =>
    planNotes(planned, rows, false, isPerNode).find((line) => line.startsWith('data-parallel')) ?? ''
  const fast = member('anna', 'rtx4090')
  const slow = member('ben', 'rtx3060')
  t.is(
    warning([slow, fast]),
    "data-parallel training waits for ben's RTX3060: anna's RTX4090 alone would probably be 2.1 times as fast (--nodes 1)"
  )
  t.regex(warning([member('anna', 'rtx4090', 4), slow], { totalGpus: 5 }), /\(--total-gpus 4 --gpus rtx4090\)$/)
  t.is(warning([slow, fast], {}, false), '', 'Ray gives fast members more tasks')
  t.is(warning([fast, member('ben', 'rtx3090')]), '', 'both together are faster')
  t.is(warning([fast, member('ben', 'rtx3060', 4)], { totalGpus: 5 }), '', 'many slow GPUs are faster')
  t.is(warning([fast, member('ben', 'unlisted')]), '')
  t.is(warning([fast, { ...slow, role: 'spare' }]), '')
  const measured = (each: PlanRow, ms: number): PlanRow => ({
    ...each,
    expected: { ms, leastMs: ms, mostMs: ms, spread: 1 }
  })
  t.is(warning([measured(fast, 60_000), measured(slow, 70_000)]), '', 'measurements count more than data sheets')
})
