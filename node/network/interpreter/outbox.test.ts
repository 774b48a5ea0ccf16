import test from 'ava'
import type { Report } from '../../../protocol/inputs.ts'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { POOL_NOTE } from '../../../protocol/pool/types.ts'
import { needsOf } from '../../../protocol/requester/_script.ts'
import { unitOf } from '../../../protocol/simulate/scenario.ts'
import { Outbox, type OutboxOptions } from './outbox.ts'

/** Whom a job asks if the DHT lists only `tower`, with four GPUs and this advert. */
async function askedFor(size: Partial<Requirements>, advert: object): Promise<string[]> {
  const units = [0, 1, 2, 3].map((index) => unitOf(`tower:${index}`))
  const body = { units, notes: {}, versions: {}, ...advert }
  const found = { candidates: [{ peer: 'tower', advert: { body } }], seen: 1, matched: 1, failed: [] }
  const { promise, resolve } = Promise.withResolvers<Report>()
  const outbox = new Outbox({
    network: { self: 'self', lookup: async () => found },
    friends: () => [{ peer: 'friend', name: '' }],
    connected: () => ['paused'],
    report: resolve
  } as unknown as OutboxOptions)
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }
  outbox.lookup({ type: 'lookup', job: 'job', attempt: 1, needs: needsOf({ gpus, ...size }), limit: 20 })
  const report = await promise
  return report.type === 'candidates' ? report.peers.map(({ peer }) => peer) : []
}

const EVERYONE = ['tower', 'friend', 'paused']

for (const [name, size, advert, expected] of [
  ['one node', {}, {}, ['tower']],
  ['two nodes', { nodes: 2 }, {}, EVERYONE],
  ['a total that the adverts have', { totalGpus: 4 }, {}, ['tower']],
  ['a larger total', { totalGpus: 5 }, {}, EVERYONE],
  ['a total at a pool', { totalGpus: 1 }, { notes: { [POOL_NOTE]: '4' } }, EVERYONE]
] as const)
  test(`peers without an advert are asked if the adverts do not suffice: ${name}`, async (t) => {
    t.deepEqual(await askedFor(size, advert), [...expected])
  })
