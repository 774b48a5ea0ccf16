import test from 'ava'
import { RefusalCode } from '../../messages/messages.ts'
import { refusal } from '../_messages.ts'
import { bidOf, JOB, Script, specOf, submitOf, versions } from '../_script.ts'

test('a submitted job is offered by gossip and directly to the candidates of the lookup', (t) => {
  const script = new Script().input(submitOf())
  t.is(script.job().state, 'offered')
  t.truthy(script.effects.find((effect) => effect.type === 'publish' && effect.topics[0] === '/swarm/1/offers/cpu/any'))
  t.truthy(script.effects.find((effect) => effect.type === 'lookup'))
  script.candidates(['p1', 'p2'])
  t.deepEqual(
    script.sent('jobOffer').map(({ to }) => to),
    ['p1', 'p2']
  )
})

const submit = (script: Script, spec = specOf()): Script => script.input(submitOf(spec))
/** A private network, where every search gossips. */
const inNetworkOf = (nodes: number): Script =>
  new Script()
    .report({ type: 'networkSize', nodes })
    .report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: true })
const published = ({ effects }: Script): number[] =>
  effects.flatMap((effect) => (effect.type === 'publish' && effect.body.type === 'jobOffer' ? [effect.body.oneIn] : []))

test('in a large network one in oneIn providers shall answer an offer by gossip, and all answer a direct one', (t) => {
  const script = submit(inNetworkOf(10_000))
  t.deepEqual(published(script), [156])
  script.candidates(['p1'])
  t.deepEqual(
    script.sent('jobOffer').map(({ body }) => body.oneIn),
    [0]
  )
  t.deepEqual(published(submit(inNetworkOf(100))), [0])
  t.deepEqual(published(submit(new Script())), [0])
})

test('if too few of the selected providers answer, all are asked, with the same time again', (t) => {
  const script = submit(inNetworkOf(10_000), specOf({}, { nodes: 2 }))
  script.candidates(['p1']).receive('p1', bidOf())
  t.deepEqual(published(script.pass(999)), [])
  t.deepEqual(published(script.pass(1)), [0])
  t.is(script.pass(900).job().state, 'offered')
  script.receive('p2', bidOf()).pass(100)
  t.is(script.job().state, 'awarding')
  t.deepEqual([...script.job().awards].sort(), ['p1', 'p2'])
})

test('if nobody fits, this second offer happens once and delays the end by a second', (t) => {
  const script = submit(inNetworkOf(10_000)).candidates(['p1']).receive('p1', refusal(RefusalCode.price))
  t.deepEqual(published(script.pass(1_000)), [0])
  t.is(script.pass(999).job().state, 'offered')
  t.is(script.pass(1).job().outcome?.cause, 'no-provider')
})

test('all are asked if no group of equal versions is large enough, and if the time for bids is shorter than gossip needs', (t) => {
  const gang = submit(inNetworkOf(10_000), specOf({}, { nodes: 2 })).candidates(['p1', 'p2'])
  gang.receive('p1', bidOf()).receive('p2', bidOf({ versions: { ...versions, python: '3.12.0' } }))
  t.deepEqual(published(gang), [0])
  t.is(gang.receive('p3', bidOf({ versions: { ...versions, python: '3.13.0' } })).job().state, 'offered')
  t.is(gang.receive('p4', bidOf()).job().state, 'awarding')
  const hasty = submit(inNetworkOf(10_000), specOf({ times: { bidsMs: 300 } }))
  t.deepEqual(published(hasty.pass(300)), [0])
  t.is(hasty.pass(299).job().state, 'offered')
  t.is(hasty.pass(1).job().outcome?.cause, 'no-provider')
})

test('an offer fits into 1 KiB with any addresses, and does not name the job', (t) => {
  const script = new Script()
  const addrs = Array.from({ length: 9 }, (_, at) => `/ip4/10.0.0.${at}/tcp/4001/p2p/${'1'.repeat(52)}`)
  script.state = script.stateMachine.apply(script.state, {
    type: 'requester/viewChanged',
    volatile: true,
    change: { addrs }
  })
  script.input(submitOf(specOf({ name: 'n'.repeat(500) })))
  const offer = script.effects.find((effect) => effect.type === 'publish')?.body
  t.true(JSON.stringify(offer).length < 1_000)
  t.true(offer?.type === 'jobOffer' && offer.addrs.length === 4 && offer.name === '')
})

test('a job that is submitted twice exists once', (t) => {
  const submit = submitOf()
  const script = new Script().input(submit).input(submit)
  t.is(script.records.length, 0)
})

test('once all candidates have answered, the best provider and a spare get an Award', (t) => {
  const script = new Script().offered(['p1', 'p2', 'p3'])
  t.is(script.job().state, 'awarding')
  t.is(script.sent('award').length, 2)
  t.is(script.job().plan.filter((row) => row.role === 'reserve').length, 1)
})

test('bids are collected for 100 ms after the n-th fitting one', (t) => {
  const script = new Script().input(submitOf())
  script.receive('p1', bidOf())
  t.is(script.job().state, 'offered')
  script.pass(101)
  t.is(script.job().state, 'awarding')
})

test('a dry run, and a job whose first bidder lacks its image, environment or volume, wait for a slower candidate', (t) => {
  for (const [spec, bid] of [
    [specOf({ dryRun: true }), bidOf()],
    [specOf(), bidOf({ startWaitMs: 60_000 })],
    [specOf({ volumes: [{ name: 'v', path: '/v' }], volumeHolders: ['p2'] }), bidOf()],
    [specOf(), bidOf({ imageBytes: 1e9 })]
  ] as const) {
    const script = submit(new Script(), spec).candidates(['p1', 'p2']).receive('p1', bid)
    t.is(script.pass(900).job().state, 'offered')
    t.is(script.receive('p2', bidOf()).job().plan.length, 2)
  }
})

test('a provider that had a volume is asked directly, and no offer names the volume', (t) => {
  const script = submit(new Script(), specOf({ volumes: [{ name: 'secret', path: '/secret' }], volumeHolders: ['p2'] }))
  t.is(script.sent('jobOffer').length, 1)
  t.notRegex(JSON.stringify(script.sent('jobOffer')), /secret/)
})

test('a candidate that has already bid after hearing the offer by gossip is not asked again', (t) => {
  const script = new Script().input(submitOf())
  script.receive('p1', bidOf()).receive('p2', bidOf())
  t.is(script.job().state, 'offered')
  script.candidates(['p1', 'p2'])
  t.is(script.sent('jobOffer').length, 0)
  t.is(script.job().state, 'awarding')
  t.is(script.job().funnel.asked, 2)
})

test('if nobody fits, the job fails at once and says how many were asked and why they refused', (t) => {
  const script = new Script().input(submitOf())
  script.candidates(['p1', 'p2', 'p3'])
  script.receive('p1', refusal(RefusalCode.price)).receive('p2', refusal(RefusalCode.price))
  script.receive('p3', refusal(RefusalCode.notAllowed)).pass(1_000)
  t.is(script.job().state, 'ended')
  t.is(script.job().outcome?.cause, 'no-provider')
  t.deepEqual(script.job().funnel.refused, { price: 2, 'not-allowed': 1 })
  t.regex(
    script.job().outcome?.detail ?? '',
    /3 seen, 3 matched, 3 asked, 3 refused \(2 × price, 1 × not allowed\), 0 bids/
  )
  t.deepEqual(script.event('job:ended')?.funnel, script.job().funnel)
})

test('if the directory knows nobody, gossip gets its whole time', (t) => {
  const script = new Script().input(submitOf())
  script.candidates([]).pass(2_999)
  t.is(script.job().state, 'offered')
  t.is(script.pass(2).job().outcome?.cause, 'no-provider')
})

test('an unreachable candidate counts as answered, and is asked once more if the job needs it', (t) => {
  const script = new Script().input(submitOf(specOf({}, { nodes: 2 })))
  const ask = (attempt: number): void => {
    script.candidates(['p1', 'p2']).receive('p1', bidOf({ attempt })).pass(1_500)
    script.report({ type: 'unreachable', peer: 'p2', messageType: 'jobOffer', job: JOB, attempt, reason: 'no relay' })
  }
  ask(1)
  t.like(script.job(), { state: 'waiting', failures: 0 })
  script.pass(2_000)
  t.like(script.job(), { state: 'offered', attempt: 2 })
  ask(2)
  t.is(script.job().outcome?.cause, 'no-provider')
  t.is(script.job().funnel.unreachable, 1)
})

test('busy providers are asked again after the least retryAfterMs if the job may wait', (t) => {
  const script = new Script().input(submitOf(specOf({ waitMs: 60_000 })))
  script.candidates(['p1', 'p2'])
  script.receive('p1', refusal(RefusalCode.busy, { final: false, retryAfterMs: 9_000 }))
  script.receive('p2', refusal(RefusalCode.busy, { final: false, retryAfterMs: 4_000 })).pass(1_000)
  t.is(script.job().state, 'waiting')
  t.is(script.pass(3_900).job().state, 'waiting')
  t.is(script.pass(400).job().state, 'offered')
  t.is(script.job().attempt, 2)
  t.is(script.job().failures, 0)
})

test('bids with other Ray versions count as excluded', (t) => {
  const script = new Script().input(submitOf(specOf({}, { nodes: 2 })))
  script.candidates(['p1', 'p2', 'p3'])
  script
    .receive('p1', bidOf())
    .receive('p2', bidOf())
    .receive('p3', bidOf({ versions: { ...versions, ray: '2.59.0' } }))
  t.is(script.job().funnel.excludedByVersions, 1)
  t.deepEqual([...script.job().awards].sort(), ['p1', 'p2'])
})

test('the reasons why adverts do not fit are in the outcome', (t) => {
  const script = new Script().input(submitOf())
  const unfit = [
    { code: RefusalCode.claimed, count: 2, example: 'gpus: asked GPUs that are not claimed, have claimed GPUs only' }
  ]
  const { attempt } = script.job()
  script.report({ type: 'candidates', job: JOB, attempt, peers: [], seen: 2, matched: 0, unfit, failed: [] }).pass(900)
  t.is(script.job().state, 'offered', 'gossip may still bring a bid')
  script.pass(200)
  t.is(script.job().outcome?.cause, 'no-provider', 'after its time nothing else is awaited')
  t.deepEqual(script.job().funnel.unfit, unfit)
  t.regex(script.job().outcome?.detail ?? '', /2 seen, 0 matched, the others do not fit \(2 × claimed GPUs\)/)
})

test('if no group of equal versions is large enough, the funnel says so', (t) => {
  const script = new Script().input(submitOf(specOf({}, { nodes: 2 })))
  script.candidates(['p1', 'p2']).receive('p1', bidOf())
  script.receive('p2', bidOf({ versions: { ...versions, python: '3.12.0' } })).pass(200)
  t.is(script.job().outcome?.cause, 'no-provider')
  t.is(script.job().funnel.excludedByVersions, 2)
})

test('a dry run makes a plan and commits nothing', (t) => {
  const script = new Script().offered(['p1'], specOf({ dryRun: true }))
  t.is(script.job().state, 'ended')
  t.is(script.job().outcome?.cause, 'succeeded')
  t.is(script.sent('award').length, 0)
  t.is(script.job().plan.length, 1)
})

test('a plan waits for its confirmation, and declining it ends the job', (t) => {
  const accepted = new Script().offered(['p1'], specOf({ confirm: true }))
  t.is(accepted.job().state, 'planned')
  accepted.input({ type: 'command', command: { type: 'confirmPlan', job: JOB, accept: true } })
  t.is(accepted.job().state, 'awarding')
  const declined = new Script().offered(['p1'], specOf({ confirm: true }))
  declined.input({ type: 'command', command: { type: 'confirmPlan', job: JOB, accept: false } })
  t.is(declined.job().outcome?.cause, 'stopped')
})

test('a plan that nobody confirms is made again a limited number of times', (t) => {
  const script = new Script().offered(['p1'], specOf({ confirm: true }))
  for (let i = 0; i < 9; i++) {
    script.pass(30_010)
    script.candidates(['p1']).receive('p1', bidOf({ attempt: script.job().attempt }))
  }
  script.pass(30_010)
  t.is(script.job().outcome?.detail, 'the plan was not confirmed in time')
})
