import test from 'ava'
import { needs, signedAdvert } from '../../../../protocol/advert/_adverts.ts'
import { type LookupOptions, lookup } from './lookup.ts'

test('a lookup does not wait for two holders that never answer', async (t) => {
  const advert = signedAdvert('provider')
  const holders = ['a', 'b', 'c', 'd']
  const options = {
    wallMs: () => advert.issuedAt,
    reader: { open: () => ({ advert }) },
    closest: {
      find: async () => ({ peers: holders, complete: true }),
      local: () => holders,
      networkNodes: () => 4,
      reset: () => {}
    },
    ask: async (holder: string) =>
      await (holder === 'a' || holder === 'b'
        ? new Promise(() => {})
        : { adverts: [advert.bytes], seen: 1, matched: 1, cursor: '' }),
    shardSizes: new Map(),
    restricted: { collect: async () => {}, list: () => [] },
    remembered: () => [],
    remember: () => {}
  }
  const { signal } = new AbortController()
  const found = await lookup(options as unknown as LookupOptions, { keys: ['key'], needs: needs(), limit: 8 }, signal)
  t.deepEqual(
    found.candidates.map(({ peer }) => peer),
    ['provider']
  )
})
