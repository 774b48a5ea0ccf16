import test from 'ava'
import { withTotalGpus } from '../../fit/total.ts'
import { RefusalCode, type UnitOffer } from '../../messages/messages.ts'
import { refusal } from '../_messages.ts'
import { bidOf, needsOf, Script, specOf, submitOf, unit } from '../_script.ts'

test('an Award is repeated until it is answered', (t) => {
  const script = new Script().offered(['p1'])
  let repeats = 0
  for (let i = 0; i < 100; i++) {
    script.pass(50)
    repeats += script.sent('award').length
  }
  t.true(repeats >= 3 && repeats <= 40, `${repeats}`)
})

test('n grants are committed at once; the best provider is the head, the second the lead', (t) => {
  const script = new Script().offered(['p1', 'p2', 'p3'], specOf({}, { nodes: 2 }))
  const [first = '', second = '', spare = ''] = script.job().awards
  script.grant(first).grant(second)
  const commits = script.sent('commit')
  t.deepEqual(
    commits.map(({ to }) => to),
    [first, second]
  )
  t.is(commits[0]?.body.head, first)
  t.is(commits[0]?.body.driver, second)
  t.deepEqual(commits[0]?.body.delegates, [second, first])
  t.deepEqual(
    script.sent('release').map(({ to }) => to),
    [spare]
  )
})

test('with the grant of a more expensive provider, the requester waits 50 ms for a cheaper one', (t) => {
  const script = offeredAt({ cheap: 1, dear: 2 })
  script.grant('dear', 7, { priceMicroPerGpuHour: 2 })
  t.is(script.job().state, 'awarding')
  script.pass(20).grant('cheap', 7, { priceMicroPerGpuHour: 1 })
  t.deepEqual(
    script.sent('commit').map(({ to }) => to),
    ['cheap']
  )
  const late = offeredAt({ cheap: 1, dear: 2 })
  late.grant('dear', 7, { priceMicroPerGpuHour: 2 }).pass(51)
  t.is(late.job().state, 'committing')
})

test('of equally good providers the first grants are used, because only a hash orders them', (t) => {
  const script = new Script().offered(['p1', 'p2'])
  const [, second = ''] = script.job().awards
  script.grant(second)
  t.deepEqual(
    script.sent('commit').map(({ to }) => to),
    [second]
  )
})

test('the requester waits for the grant of a provider that it tries, though another is expected to be as fast', (t) => {
  const run = { family: 'bert', gpu: '', gpus: 1, provider: 'known', runMs: 600_000 }
  const script = new Script()
    .report({ type: 'pastRuns', runs: [run] })
    .offered(['known', 'new'], specOf({}, { family: 'bert' }))
  t.deepEqual(
    script.job().plan.map(({ peer, isTrial }) => [peer, isTrial]),
    [
      ['new', true],
      ['known', undefined]
    ]
  )
  script.grant('known')
  t.is(script.job().state, 'awarding')
  script.grant('new')
  t.deepEqual(
    script.sent('commit').map(({ to }) => to),
    ['new']
  )
})

/** A job of one node with an Award for each of these providers, which have different prices. */
function offeredAt(prices: Record<string, number>): Script {
  const script = new Script().input(submitOf())
  script.candidates(Object.keys(prices))
  for (const [peer, price] of Object.entries(prices)) script.receive(peer, bidOf({ priceMicroPerGpuHour: price }))
  return script
}

test('a provider that failed an earlier job is used last, and still used if there is no other', (t) => {
  const script = new Script()
  const failures = { cheap: script.wallMs - 7_200_000 }
  const ask = (prices: Record<string, number>): Script => {
    const asking = new Script().report({ type: 'pastFailures', failures }).input(submitOf())
    asking.candidates(Object.keys(prices))
    for (const [peer, price] of Object.entries(prices)) asking.receive(peer, bidOf({ priceMicroPerGpuHour: price }))
    return asking
  }
  const both = ask({ cheap: 1, dear: 2 })
  t.deepEqual(
    both.job().plan.map(({ peer, role }) => [peer, role]),
    [
      ['dear', 'member'],
      ['cheap', 'spare']
    ]
  )
  t.true((both.job().plan[1]?.failedAgoMs ?? 0) >= 7_200_000)
  const alone = ask({ cheap: 1 })
  t.deepEqual(
    alone.job().plan.map(({ peer, role }) => [peer, role]),
    [['cheap', 'member']]
  )
})

test('a grant that comes too late is released', (t) => {
  const script = new Script().offered(['p1', 'p2'])
  const [first = '', second = ''] = script.job().awards
  script.grant(first).grant(second)
  t.deepEqual(
    script.sent('release').map(({ to }) => to),
    [second]
  )
})

test('a grant with a higher price than its bid is released, and its provider is passed over', (t) => {
  const script = new Script().offered(['p1', 'p2'])
  const [first = '', second = ''] = script.job().awards
  script.grant(first, 7, { priceMicroPerGpuHour: 9 })
  t.deepEqual(
    script.sent('release').map(({ to }) => to),
    [first]
  )
  script.grant(second)
  t.deepEqual(
    script.sent('commit').map(({ to }) => to),
    [second]
  )
})

test('too few grants end the attempt, and the next one passes over the silent providers', (t) => {
  const script = new Script().offered(['p1', 'p2', 'p3', 'p4'], specOf({}, { nodes: 2 }))
  const silent = script.job().awards.slice(1)
  script.grant(script.job().awards[0] ?? '').pass(7_500)
  t.is(script.job().failures, 1)
  t.deepEqual(Object.keys(script.job().excluded).sort(), [...silent].sort())
  script.pass(600)
  t.true(script.job().attempt === 2)
})

test('if the only provider refuses each Award as busy, the job ends after ten attempts', (t) => {
  const script = new Script().offered(['p1'])
  for (let i = 0; i < 2000 && script.job().state !== 'ended'; i++) {
    const { attempt, state } = script.job()
    if (state === 'offered') script.candidates(['p1']).receive('p1', bidOf({ attempt }))
    if (script.job().state === 'awarding')
      script.receive('p1', refusal(RefusalCode.busy, { of: 'award', attempt: script.job().attempt, final: false }))
    script.pass(50)
  }
  t.is(script.job().state, 'ended')
  t.is(script.job().failures, 10)
})

test('a rule that is added to a submitted job keeps excluded providers out of its plan', (t) => {
  const script = new Script().input(submitOf())
  script.report({ type: 'jobRules', job: script.job().job, rules: [{ label: 'late', names: [], peers: ['dear'] }] })
  script.candidates(['cheap', 'dear'])
  script.receive('cheap', bidOf({ priceMicroPerGpuHour: 1 })).receive('dear', bidOf({ priceMicroPerGpuHour: 2 }))
  script.pass(1000)
  t.deepEqual(script.job().awards, ['dear'])
})

function unitsOf(length: number): UnitOffer[] {
  return Array.from({ length }, (_, index) => ({ ...unit, unit: `GPU-${index}`, model: 'a100' }))
}

/** A job for `totalGpus`, after these providers have bid with `[GPUs, price]`. */
function awardedTotal(totalGpus: number, providers: Record<string, [number, number]>): Script {
  const script = new Script().input(submitOf(specOf({ needs: withTotalGpus(needsOf(), totalGpus) })))
  script.candidates(Object.keys(providers))
  for (const [peer, [count, priceMicroPerGpuHour]] of Object.entries(providers)) {
    const units = unitsOf(count)
    const gpuCounts = units.map((_, index) => ({ count: index + 1, isFree: true }))
    script.receive(peer, bidOf({ units, gpuCounts, priceMicroPerGpuHour }))
  }
  return script.pass(1_000)
}

function planOf(script: Script): Array<[string, number]> {
  return script.job().plan.map(({ peer, units }) => [peer, units.length])
}

test('for a total, of equally many providers, the cheaper one gets more GPUs and leads', (t) => {
  t.deepEqual(planOf(awardedTotal(6, { dear: [4, 2], cheap: [4, 1], small: [1, 0] })), [
    ['cheap', 4],
    ['dear', 2]
  ])
})

test('a grant of another count than planned is released, and never committed', (t) => {
  for (const count of [1, 3]) {
    const script = awardedTotal(6, { large: [4, 0], small: [2, 0] }).grant('large', 7, {
      units: unitsOf(4),
      priceMicroPerGpuHour: 0
    })
    script.grant('small', 7, { units: unitsOf(count), priceMicroPerGpuHour: 0 })
    t.deepEqual(script.sent('commit'), [])
    t.true(script.sent('release').some(({ to }) => to === 'small'))
    t.is(script.job().state, 'waiting')
  }
})
