import test from 'ava'
import type { JobSpec } from '../../job-spec.ts'
import type { PastLinks } from '../../market/links.ts'
import { RefusalCode } from '../../messages/messages.ts'
import { refusal } from '../_messages.ts'
import { bidOf, Script, specOf, submitOf, unit } from '../_script.ts'

const PEERS = ['a', 'b', 'c']
const split = {
  layers: 40,
  layerMib: 1024,
  memberMib: 1024,
  firstMib: 0,
  lastMib: 0,
  data: 'model',
  firstHasData: false,
  token: { roundTrips: 2, readMib: 40_000 }
}
const gpu = (gb: number) => ({
  units: [{ ...unit, unit: 'gpu:0', model: 'rtx4090', memoryGb: gb, vramMib: gb * 1024 }]
})

/** A job that three friends have refused whole, and are now offered in parts. */
function offered(links: PastLinks = {}, more: Partial<JobSpec> = {}): Script {
  const gpus = { models: [], minMemoryGb: 41, maxMemoryGb: 0, count: 1 }
  const script = new Script()
    .report({ type: 'contacts', contacts: { mine: [], friends: { a: 'a', b: 'b', c: 'c' }, banned: [] } })
    .report({ type: 'pastLinks', links })
    .input(submitOf(specOf({ split, ...more }, { gpus })))
    .candidates(PEERS)
  for (const peer of PEERS) script.receive(peer, refusal(RefusalCode.gpuMemory))
  return script.pass(1_500)
}

function bid(script: Script, peers = PEERS, gb = 24): Script {
  for (const peer of peers) script.receive(peer, bidOf({ attempt: 2, ...gpu(gb) }))
  return script
}

test('the best connected friends are chosen, and their round trip gives the expected speed', (t) => {
  for (const pair of ['a b', 'a c', 'b c']) {
    const script = bid(offered({ [pair]: { rttMs: 15 } }))
    t.is(script.job().awards.toSorted().join(' '), pair)
    // 42 GB at 60 % of 1,008 GB/s take 70 ms, and two round trips 30 ms.
    t.deepEqual(script.event('job:planned')?.['tokenRate'], { tokensPerSecond: 10, rttMs: [15], isMeasured: true })
  }
  t.like(bid(offered()).event('job:planned'), { tokenRate: { isMeasured: false } })
})

test('a grant of a smaller GPU than the bid is not committed', (t) => {
  for (const [gb, commits] of [
    [21, 2],
    [20, 0]
  ] as const) {
    const script = bid(offered({ 'a b': { rttMs: 1 } }))
    t.is(script.grant('a', 7, gpu(24)).grant('b', 7, gpu(gb)).sent('commit').length, commits)
  }
})

test('a busy survivor is awaited, although others could hold the model', (t) => {
  const earlierStages = [
    { peer: 'a', layers: 20 },
    { peer: 'lost', layers: 20 }
  ]
  const busy = refusal(RefusalCode.busy, { attempt: 2, final: false })
  t.is(bid(offered({}, { earlierStages }).receive('a', busy), ['b', 'c']).job().state, 'waiting')
  const smaller = bidOf({ attempt: 2, ...gpu(8), largerGpuBusy: true })
  t.is(bid(offered({}, { earlierStages }).receive('a', smaller), ['b', 'c']).job().state, 'waiting')
  t.is(bid(offered().receive('a', busy), ['b', 'c']).job().state, 'awarding')
})

test('a GPU that appears in time gets the whole model', (t) => {
  const script = bid(bid(offered(), ['a'], 48), ['b', 'c']).pass(600)
  t.like(script.job(), { attempt: 3, state: 'offered', spec: { needs: { nodes: 1, perNode: false } } })
})
