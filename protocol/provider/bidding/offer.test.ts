import test from 'ava'
import type { JobOffer, Requirements } from '../../messages/messages.ts'
import { Bench, running } from '../_bench.ts'
import { alice, awardOf, commitOf, gpu, JOB, named, NEEDS, REQUESTER, SETTINGS, TRACE } from '../_fixtures.ts'

const offerOf = (fields: Partial<Requirements> = {}): JobOffer => ({
  type: 'jobOffer',
  job: JOB,
  attempt: 1,
  name: 'train',
  needs: { ...NEEDS, ...fields },
  addrs: [],
  trace: TRACE,
  oneIn: 0
})

test('sends a bid for a fitting offer, by gossip or directly, and journals nothing', (t) => {
  for (const via of ['gossip', 'direct'] as const) {
    const bench = new Bench()
    bench.hear(REQUESTER, offerOf(), via)
    t.like(bench.sent('bid')[0], {
      to: REQUESTER,
      body: { job: JOB, attempt: 1, priceMicroPerGpuHour: 3_600_000, startWaitMs: 0, validMs: 30_000, region: 'eu' }
    })
    t.is(bench.sent('bid')[0]?.body.units[0]?.unit, 'GPU-0')
    t.deepEqual(bench.journal, [])
  }
})

test('bids and adverts say what UDP can do here and how many relays are known, as soon as that is known', (t) => {
  const told = new Bench(alice, { ...SETTINGS, udp: 'hard', relays: 2 })
  t.like(told.did('advertise')[0]?.advert.notes, { udp: 'hard', relays: '2' })
  t.like(told.hear(REQUESTER, offerOf(), 'direct').sent('bid')[0]?.body, { udp: 'hard', relays: 2 })
  const silent = new Bench(alice, { ...SETTINGS, udp: '', relays: 0 })
  t.deepEqual(silent.did('advertise')[0]?.advert.notes, {})
  t.false('udp' in (silent.hear(REQUESTER, offerOf(), 'direct').sent('bid')[0]?.body ?? {}))
})

test('a bid has the download rate measured with its requester, else with the last one, else 12.5 MB/s', (t) => {
  const rateTo = (bench: Bench, from: string): number | undefined =>
    bench.hear(from, { ...offerOf(), ...named('t-2', from) }).sent('bid')[0]?.body.transferBytesPerSecond
  t.is(rateTo(new Bench(), REQUESTER), 12_500_000)
  for (const from of [REQUESTER, 'another']) {
    const bench = new Bench(alice, { ...SETTINGS, units: [gpu('0'), gpu('1')], allow: ['*'] })
    bench.granted()
    for (const bytesPerSecond of [1_000_000, 3_000_000.4, 0])
      bench.report({ type: 'archiveFetched', ...bench.about(), bytesPerSecond })
    t.is(rateTo(bench, from), 2_000_000)
  }
})

test('a job may ask for a minor version of Ray', (t) => {
  t.is(new Bench().hear(REQUESTER, offerOf({ ray: '2.60' }), 'direct').sent('bid').length, 1)
})

test('a repeated offer by gossip is not answered again; a direct one gets the same bid', (t) => {
  const bench = new Bench()
  const [bid] = bench.hear(REQUESTER, offerOf(), 'gossip').sent('bid')
  t.deepEqual(bench.hear(REQUESTER, offerOf(), 'gossip').effects, [])
  t.deepEqual(bench.hear(REQUESTER, offerOf(), 'direct').sent('bid'), bid ? [bid] : [])
})

test('with oneIn only some providers answer an offer by gossip; a direct offer and one to all are always answered', (t) => {
  const some = { ...offerOf(), oneIn: 1_000_000 }
  const silent = new Bench()
  const before = silent.state
  t.deepEqual(silent.hear(REQUESTER, some, 'gossip').effects, [])
  t.is(silent.state, before, 'the state is unchanged, so a simulator may skip this transition')
  t.is(silent.hear(REQUESTER, offerOf(), 'gossip').sent('bid').length, 1)
  t.is(new Bench().hear(REQUESTER, some, 'direct').sent('bid').length, 1)
  const jobs = Array.from({ length: 200 }, (_, at) => named(`t-${at}`))
  const drawn = jobs.filter(
    (one) => new Bench().hear(REQUESTER, { ...offerOf(), ...one, oneIn: 4 }, 'gossip').sent('bid').length === 1
  )
  t.true(drawn.length > 25 && drawn.length < 75, `${drawn.length}`)
})

for (const [title, needed, offered, code, asked, have] of [
  ['price', { maxPriceMicroPerGpuHour: 1 }, {}, 'price', '1', '3600000'],
  ['region', { region: 'us' }, {}, 'region', 'us', 'eu'],
  ['term', { termMs: 90_000_000 }, {}, 'term', '90000000', '86400000'],
  ['Ray', { ray: '2.59.0' }, {}, 'versions', '2.59.0', '2.60.0'],
  ['Python', { python: '3.12.1' }, {}, 'versions', '3.12.1', '3.11'],
  ['the internet', { egress: 'internet' }, {}, 'egress', 'internet', 'none'],
  ['archive', { archiveBytes: 1e9 }, {}, 'archive', '1000000000', '536870912'],
  ['disk', { archiveBytes: 1e8 }, { diskMib: 100 }, 'archive', '100000000', '100MiB free'],
  [
    'GPU memory',
    { gpus: { models: [], minMemoryGb: 80, maxMemoryGb: 0, count: 1 } },
    {},
    'gpu-memory',
    '80GB..',
    '40GB'
  ],
  ['not allowed', {}, { allow: ['somebody'] }, 'not-allowed', REQUESTER, 'others only'],
  [
    'no GPU at all',
    { gpus: { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 0 } },
    {},
    'bad-request',
    '0',
    '1 or more'
  ]
] as const) {
  test(`an offer that does not fit is refused with the reason if it came directly, and ignored by gossip: ${title}`, (t) => {
    const bench = new Bench(undefined, { ...SETTINGS, ...offered } as typeof SETTINGS)
    bench.hear(REQUESTER, offerOf(needed as never), 'direct')
    t.like(bench.sent('refusal')[0]?.body, { of: 'jobOffer', code, asked, have, final: true })
    t.deepEqual(bench.hear(REQUESTER, offerOf(needed as never), 'gossip').effects, [])
  })
}

test('an offer with the job id of another requester is refused, or ignored by gossip, and not remembered', (t) => {
  const bench = new Bench()
  t.deepEqual(bench.hear('mallory', offerOf(), 'gossip').sent('refusal'), [])
  bench.hear('mallory', offerOf())
  t.like(bench.sent('refusal')[0]?.body, { of: 'jobOffer', code: 'bad-request', field: 'job', asked: JOB, final: true })
  t.true(bench.events().includes('input:dropped'))
  t.is(bench.state.live.bids.recent.rows.length, 0)
  t.is(bench.hear(REQUESTER, offerOf()).sent('bid').length, 1)
})

test('Python 3.11.2 and 3.11 are the same minor version', (t) => {
  t.is(new Bench().hear(REQUESTER, offerOf({ python: '3.11.2' })).sent('bid').length, 1)
})

test('with all units leased a provider refuses as busy and says when to ask again', (t) => {
  const bench = running()
  const other = { ...offerOf(), ...named('t-2') }
  bench.hear(REQUESTER, other, 'direct')
  t.like(bench.sent('refusal')[0]?.body, { of: 'jobOffer', code: 'busy', retryAfterMs: 2000, final: false })
  const waits = [10_000, 30_000, 300_000].map(
    (ms) => bench.wait(ms).hear(REQUESTER, other).sent('refusal')[0]?.body.retryAfterMs
  )
  t.deepEqual(waits, [10_000, 40_000, 60_000], 'without a declared duration: as long again as it has run')
  t.deepEqual(bench.hear(REQUESTER, { ...offerOf(), ...named('t-2') }, 'gossip').effects, [])
})

test('with a declared duration a lease is busy for the rest of it', (t) => {
  const bench = new Bench()
  const grant = bench.granted({ needs: { ...NEEDS, durationMs: 50_000 } })
  bench.prepared().hear(REQUESTER, commitOf([grant]))
  const waitMs = () => bench.hear(REQUESTER, { ...offerOf(), ...named('t-2') }).sent('refusal')[0]?.body.retryAfterMs
  t.is(waitMs(), 50_000)
  bench.wait(5000).report({ type: 'workReady', ...bench.about() })
  t.is(bench.wait(20_000) && waitMs(), 30_000)
  t.is(bench.wait(31_000) && waitMs(), 2000)
  t.is(bench.wait(19_000) && waitMs(), 20_000, 'as long again as it is late')
})

test('a provider bids with the units of a lease that nobody signs for, because only an Award ends it', (t) => {
  const bench = running({ orphanMs: 120_000 })
  const other = { ...offerOf(), ...named('t-2') }
  t.is(bench.wait(119_000).hear(REQUESTER, other).sent('bid').length, 0)
  t.is(bench.wait(1000).hear(REQUESTER, other).sent('bid').length, 1)
  bench.hear(REQUESTER, awardOf(named('t-2')))
  t.is(bench.row()?.phase, 'stopping')
})

test('a provider bids with the units of a hold that this attempt would take', (t) => {
  const jobs = Array.from({ length: 8 }, (_, at) => named(`t-2${at}`))
  const answers = jobs.map((one) => {
    const bench = new Bench()
    bench.granted()
    bench.hear(REQUESTER, { ...offerOf(), ...one }, 'direct')
    const wins = bench.sent('bid').length === 1
    bench.hear(REQUESTER, awardOf(one))
    t.is(bench.sent('leaseGrant').length === 1, wins, 'the Award agrees with the bid')
    return wins
  })
  t.is(new Set(answers).size, 2, 'both cases occurred')
})

test('a provider bids with the units that are still free', (t) => {
  const bench = new Bench(undefined, { ...SETTINGS, units: [gpu('GPU-0'), gpu('GPU-1')] })
  running({}, bench)
  bench.hear(REQUESTER, { ...offerOf(), ...named('t-2') })
  t.is(bench.sent('bid')[0]?.body.units[0]?.unit, 'GPU-1')
})

test('no job gets a unit that is being tested, and an offer that waits for it gets its bid when it has passed', (t) => {
  const settings = { ...SETTINGS, units: [gpu('GPU-0'), gpu('GPU-1')] }
  const bench = new Bench(alice, { ...settings, testing: ['GPU-0'] })
  t.is(bench.did('advertise')[0]?.advert.freeUnits, 1)
  const [bid] = bench.hear(REQUESTER, offerOf(), 'direct').sent('bid')
  t.deepEqual(
    bid?.body.units.map(({ unit }) => unit),
    ['GPU-1']
  )

  const both = { ...offerOf({ gpus: { ...NEEDS.gpus!, count: 2 } }), ...named('t-2') }
  t.deepEqual(bench.hear(REQUESTER, both, 'direct').effects, [])
  bench.feed({ type: 'command', command: { type: 'setProvider', settings } })
  t.is(bench.hear(REQUESTER, both, 'direct').sent('bid')[0]?.body.units.length, 2)
})

test('a lease on the only unit makes a provider busy, also if the unit will be tested after it', (t) => {
  const bench = running()
  bench.feed({ type: 'command', command: { type: 'setProvider', settings: { ...SETTINGS, testing: ['GPU-0'] } } })
  t.is(bench.hear(REQUESTER, { ...offerOf(), ...named('t-2') }, 'direct').sent('refusal')[0]?.body.code, 'busy')
})

test('a job without GPUs hears that the cores are busy, also while a GPU is being tested', (t) => {
  const units = [gpu('GPU-0'), { ...gpu('cpu:0'), model: '', vramMib: 0, memoryGb: 0 }]
  const needs = { ...NEEDS, gpus: undefined }
  const bench = new Bench(alice, { ...SETTINGS, units, testing: ['GPU-0'] })
  t.is(bench.granted({ needs }).body.units[0]?.unit, 'cpu:0')
  const refusal = bench.hear(REQUESTER, { ...offerOf(needs), ...named('t-2') }, 'direct').sent('refusal')[0]
  t.is(refusal?.body.code, 'busy')
})

test('adverts are published at once, every 5 s for 30 s, and then at half of their life, with a tombstone at the end', (t) => {
  const bench = new Bench()
  const first = bench.did('advertise')[0]?.advert
  t.like(first, { type: 'resourceAdvert', freeUnits: 1, ttlMs: 600_000, name: 'calm-otter' })
  const eager = bench
    .wait(30_000)
    .did('advertise')
    .map(({ advert }) => advert)
  t.is(eager.length, 6)
  const numbers = [first, ...eager].map((advert) => advert?.seq ?? 0)
  t.true(numbers.every((seq, at) => at === 0 || seq > (numbers[at - 1] ?? 0)))
  t.is(bench.wait(299_000).did('advertise').length, 0)
  t.is(bench.wait(1000).did('advertise').length, 1)
  bench.feed({ type: 'command', command: { type: 'setProvider', settings: { ...SETTINGS, offering: false } } })
  t.like(bench.did('advertise')[0]?.advert, { ttlMs: 0 })
  t.is(bench.wait(700_000).did('advertise').length, 0)
})

test('a node that offers nothing ignores offers by gossip and refuses direct ones', (t) => {
  const bench = new Bench(undefined, 'nothing')
  t.deepEqual(bench.hear(REQUESTER, offerOf(), 'gossip').effects, [])
  t.like(bench.hear(REQUESTER, offerOf()).sent('refusal')[0]?.body, { code: 'draining' })
})

test('the number of remembered bids and refusals is limited', (t) => {
  const bench = new Bench()
  for (let i = 0; i < 400; i++) {
    const one = named(`t-${i}`)
    bench.hear(REQUESTER, { ...offerOf(), ...one })
    bench.hear(REQUESTER, awardOf({ ...one, priceMicroPerGpuHour: 0 }))
  }
  const { recent, earlier } = bench.state.live.bids
  const remembered = recent.rows.length + earlier.rows.length
  t.true(remembered >= 128 && remembered <= 256, `${remembered}`)
  t.is(bench.state.live.refused.length, 256)
})

test('friends are served like those that are allowed, and a ban beats both', (t) => {
  const answersTo = (settings: Partial<typeof SETTINGS>): string[] => {
    const bench = new Bench(alice, { ...SETTINGS, allow: [], ...settings })
    return bench
      .hear(REQUESTER, offerOf(), 'direct')
      .effects.flatMap((effect) => (effect.type === 'send' ? [effect.body.type] : []))
  }
  t.deepEqual(answersTo({}), ['refusal'])
  t.deepEqual(answersTo({ friends: [REQUESTER] }), ['bid'])
  t.deepEqual(answersTo({ friends: [REQUESTER], banned: [REQUESTER] }), ['refusal'])
  t.deepEqual(answersTo({ allow: ['*'], banned: [REQUESTER] }), ['refusal'])
  t.deepEqual(answersTo({ allow: ['*'], banned: ['another'] }), ['bid'])
})

test('GPUs that are leased together go to a GPU job all or not at all', (t) => {
  const units = [gpu('0'), gpu('1'), gpu('2', { model: 'mi300x' })]
  const settings = { ...SETTINGS, units, together: ['0', '1'] }
  const ask = (count: number, model = 'a100', changes = {}): Bench => {
    const gpus = { models: [model], minMemoryGb: 0, maxMemoryGb: 0, count }
    return new Bench(alice, { ...settings, ...changes }).hear(REQUESTER, offerOf({ gpus }), 'direct')
  }
  const refused = { code: 'gpu-count', asked: '1', have: '2 only together, as NCCL fails on fewer', final: true }
  t.like(ask(1).sent('refusal')[0]?.body, refused)
  t.like(ask(1, 'a100', { units: units.slice(1) }).sent('refusal')[0]?.body, refused, 'one of them is withheld')
  t.like(new Bench(alice, settings).hear(REQUESTER, awardOf()).sent('refusal')[0]?.body, refused)
  t.deepEqual(ask(2).sent('bid')[0]?.body.units, units.slice(0, 2))
  t.deepEqual(ask(1, 'mi300x').sent('bid')[0]?.body.units, units.slice(2))
})

test('GPUs on which NCCL cannot start go only to jobs with one GPU in total', (t) => {
  const settings = { ...SETTINGS, units: [gpu('0'), gpu('1')], withoutNccl: ['0', '1'] }
  const ask = (count: number, nodes: number): Bench => {
    const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count }
    return new Bench(alice, settings).hear(REQUESTER, offerOf({ gpus, nodes }), 'direct')
  }
  t.is(ask(1, 1).sent('bid').length, 1)
  for (const refused of [ask(2, 1), ask(1, 2)])
    t.like(refused.sent('refusal')[0]?.body, { have: '1 for single-node jobs, as NCCL cannot start' })
})

test('bids a GPU whose PTX the driver can compile, and otherwise refuses for good, even while busy', (t) => {
  const older = { ...gpu('0'), compute: '8.9' }
  const newer = { ...gpu('1'), model: 'rtx5080', memoryGb: 16, compute: '12.0' }
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, ptx: { compute: '10.0', driver: '595' } }
  const benchOf = (driver: string, units = [older, newer]): Bench =>
    new Bench(alice, { ...SETTINGS, units, versions: { ...SETTINGS.versions, driver } })
  for (const [driver, { unit }] of Object.entries({ '580.1': older, '595.1': newer }))
    t.is(benchOf(driver).hear(REQUESTER, offerOf({ gpus })).sent('bid')[0]?.body.units[0]?.unit, unit)
  const refusal = { code: 'driver', asked: '595', have: '580.1', final: true }
  const onlyNewer = offerOf({ gpus: { ...gpus, models: ['rtx5080'] } })
  t.like(benchOf('580.1').hear(REQUESTER, onlyNewer, 'direct').sent('refusal')[0]?.body, refusal)
  const busy = benchOf('580.1', [{ ...older, compute: '12.0' }])
  busy.granted()
  busy.hear(REQUESTER, { ...offerOf({ gpus }), ...named('t-2', REQUESTER) }, 'direct')
  t.like(busy.sent('refusal')[0]?.body, refusal)
})
