import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { OwnTokens } from '../tokens/own-tokens.ts'
import { convertTokens } from './peers.ts'

test('a token of 0.8.0 for attested machines stays valid and still requires attestation', async (t) => {
  const dataDir = await scratch(t)
  await convertTokens({ dataDir })
  const file = join(dataDir, 'tokens.json')
  const token = { mine: false, digest: 'd', createdAt: 1, expiresAt: 2, machines: [] }
  const stored = { tokens: [{ ...token, id: 'a' }], attestedTokens: [{ ...token, id: 'b', attested: true }] }
  writeFileSync(file, JSON.stringify({ ...stored, revoked: ['peer'] }))
  await convertTokens({ dataDir })
  await convertTokens({ dataDir })
  const own = new OwnTokens(file, () => {}, Date.now)
  const { view, revoked } = own
  t.deepEqual(
    view.map(({ id, attested }) => ({ id, attested })),
    [
      { id: 'a', attested: undefined },
      { id: 'b', attested: true }
    ]
  )
  t.deepEqual(revoked, ['peer'])
  t.is(own.departedIn({ fromAt: 0, toAt: 10 }), 1)
  t.is(own.departedIn({ fromAt: Date.now() + 1000, toAt: Infinity }), 0)
})
