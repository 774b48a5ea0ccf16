import test from 'ava'
import type { JobSpec } from '../../job-spec.ts'
import { BID_GRACE_MS, BID_WINDOW_MS, GOSSIP_GRACE_MS } from '../../limits.ts'
import { RefusalCode } from '../../messages/messages.ts'
import { refusal } from '../_messages.ts'
import { bidOf, JOB, Script, specOf, submitOf } from '../_script.ts'

const CHEAP = { prefer: 'cheap' } as const
const BUSY = refusal(RefusalCode.busy, { final: false, retryAfterMs: 60_000, line: 1 })
const credits = (price: number) => ({ priceMicroPerGpuHour: price * 1e6 })
const submitted = (spec: Partial<JobSpec> = CHEAP, nodes = 1): Script =>
  new Script().input(submitOf(specOf(spec, { nodes })))
const looksUpByPrice = ({ effects }: Script): boolean =>
  effects.some((effect) => effect.type === 'lookup' && effect.byPrice === true)

function find(script: Script, prices: Record<string, number | undefined>): Script {
  const peers = Object.entries(prices).map(([peer, price]) => ({
    peer,
    name: peer,
    ...(price !== undefined && { price: credits(price) })
  }))
  return script.report({ type: 'candidates', job: JOB, attempt: 1, peers, seen: 50, matched: 50, failed: [] })
}

function bid(script: Script, prices: number[]): Script {
  for (const [index, price] of prices.entries())
    script.receive(`p${index}`, bidOf({ attempt: script.job().attempt, ...credits(price) }))
  return script
}

function biddingMs(script: Script): number {
  let ms = 0
  for (; script.job().state === 'offered' && ms <= BID_WINDOW_MS; ms += 50) script.pass(50)
  return ms
}

test('only a job that prefers a low cost looks up by price', (t) => {
  t.true(looksUpByPrice(submitted()))
  t.false(looksUpByPrice(submitted({})))
})

test('the cheapest provider wins, although its advert, its bid and its grant come last', (t) => {
  const script = bid(submitted(), Array(12).fill(3)).pass(1_500)
  find(script, { cheap: 1, silent: 2 })
    .pass(500)
    .receive('cheap', bidOf(credits(1)))
  script.grant(script.job().awards[1]!, 7, credits(3)).pass(500).grant('cheap', 7, credits(1))
  t.deepEqual(
    script.sent('commit').map(({ to }) => to),
    ['cheap']
  )
})

for (const [title, spec, bids, advert, expectedMs] of [
  ['is cheaper', CHEAP, [2], 1, BID_WINDOW_MS],
  ['costs the same', CHEAP, [2], 2, BID_GRACE_MS],
  ['is cheaper than one member of a gang', CHEAP, [1, 3], 2, BID_WINDOW_MS],
  ['has no advert', CHEAP, [2], undefined, GOSSIP_GRACE_MS],
  ['cannot beat a free bid', CHEAP, [0], undefined, BID_GRACE_MS],
  ['is cheaper, but the job prefers speed', {}, [2], 1, BID_GRACE_MS]
] as const)
  test(`bidding takes ${expectedMs} ms if a silent provider ${title}`, (t) => {
    const script = bid(find(submitted(spec, bids.length), { silent: advert }), [...bids])
    t.is(biddingMs(script), expectedMs)
    t.is(script.job().state, 'awarding')
  })

test('a job does not wait for a cheaper provider that is busy', (t) => {
  t.is(
    bid(find(submitted(), { cheap: 1 }), [3])
      .receive('cheap', BUSY)
      .job().state,
    'awarding'
  )
})

test('a queued gang takes the providers that become free, before their reservations end', (t) => {
  const script = find(submitted({ ...CHEAP, bidsWanted: 20, waitMs: 600_000 }, 2), { p0: 3, p1: 3 })
  script.receive('p0', BUSY).receive('p1', BUSY).pass(1_000).receive('p0', { type: 'free', job: JOB, attempt: 1 })
  t.false(looksUpByPrice(script))
  t.true(biddingMs(bid(script, [3, 3])) <= BID_GRACE_MS)
  t.is(script.job().state, 'awarding')
})

test('a job whose cheapest providers are busy joins the queues of a random sample next', (t) => {
  const prices = Object.fromEntries(Array.from({ length: 20 }, (_, index) => [`p${index}`, 1]))
  const script = find(submitted({ ...CHEAP, waitMs: 600_000 }), prices)
  for (const peer of Object.keys(prices)) script.receive(peer, BUSY)
  for (let step = 0; step < 1_000 && script.job().attempt === 1; step++) script.pass(100)
  t.true(script.effects.some(({ type }) => type === 'lookup'))
  t.false(looksUpByPrice(script))
})

test('a job ranks as many bids as it wants, or those that arrive within the window', (t) => {
  for (const bidsWanted of [3, 25])
    t.is(bid(submitted({ bidsWanted }), Array(30).fill(1)).job().plan.length, bidsWanted)
  t.is(biddingMs(bid(submitted({ bidsWanted: 25 }), [1])), BID_WINDOW_MS)
})

test('if the cheapest providers refuse for good, the job queues at others', (t) => {
  const script = find(submitted({ ...CHEAP, waitMs: 600_000 }), { closed: 0 })
  script.receive('closed', refusal(RefusalCode.notAllowed, { final: true })).pass(GOSSIP_GRACE_MS)
  t.like(
    script.effects.find(({ type }) => type === 'lookup'),
    { attempt: 1, byPrice: undefined }
  )
  find(script, { dear: undefined }).receive('dear', BUSY)
  t.like(script.event('job:waiting'), { busy: 1 })
})
