import test from 'ava'
import { createCompletionRanker, DEFAULT_MARKET_VIEW } from '../market/ranker.ts'
import { bidOf, needsOf, sha256 } from './_script.ts'
import { volumesAt } from './volumes.ts'

const contacts = { mine: ['me'], friends: { anna1: 'anna', anna2: 'anna', ben: 'ben' }, banned: [] }
const spec = {
  volumes: [
    { name: 'named', path: '/v' },
    { name: 'cache', path: '~/.cache', defaultFor: 'ab' }
  ]
}
const at = (peer: string, members: string[] = [], features = ['volumes']) =>
  volumesAt(spec, contacts, { peer, versions: { features } }, members)

test('the default cache is out of reach of strangers, other friends and providers without volumes', (t) => {
  for (const found of [at('me'), at('anna1'), at('anna1', ['anna2', 'me'])]) t.deepEqual(found, spec.volumes)
  for (const found of [
    at('stranger'),
    at('me', ['stranger']),
    at('me', ['ben']),
    at('anna1', ['ben']),
    at('ben', [], [])
  ])
    t.deepEqual(found, spec.volumes.slice(0, 1))
})

test("a provider is preferred for the job's volumes, and for no others", (t) => {
  const best = (peer: string, name: string, startWaitMs = 0): string | undefined => {
    const bid = bidOf({
      priceMicroPerGpuHour: 2,
      startWaitMs,
      volumes: [{ name, sizeBytes: name === 'named' ? 1 : 1e12 }]
    })
    const bids = [
      { peer, bid, atMonoMs: 0 },
      { peer: 'cheap', bid: bidOf({ priceMicroPerGpuHour: 1 }), atMonoMs: 0 }
    ]
    return createCompletionRanker(sha256).rank(bids, needsOf(), 'j-1', {
      ...DEFAULT_MARKET_VIEW,
      volumesAt: (row) => at(row.peer)
    })[0]?.peer
  }
  t.is(best('stranger', 'named'), 'stranger')
  t.is(best('ben', 'cache'), 'ben')
  t.is(best('ben', 'other'), 'cheap')
  t.is(best('stranger', 'cache'), 'cheap')
  t.is(best('ben', 'cache', 60_000), 'cheap', 'a built environment counts more than a default cache')
})
