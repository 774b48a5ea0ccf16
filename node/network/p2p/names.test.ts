import { multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { createIdentity } from './identity.ts'
import { resolveDnsaddr } from './names.ts'

const one = createIdentity().peer
const two = createIdentity().peer

/** A name server with these TXT records. */
const server = (records: Record<string, string[]>) => async (name: string) => {
  const texts = records[name]
  if (texts === undefined) throw new Error(`ENOTFOUND ${name}`)
  // A record may come in several parts.
  return texts.map((text) => [text.slice(0, 20), text.slice(20)])
}

test('a name stands for the addresses in its records, also through other lists', async (t) => {
  const resolve = server({
    '_dnsaddr.example.org': [
      `dnsaddr=/ip4/203.0.113.7/tcp/4101/p2p/${one}`,
      'dnsaddr=/dnsaddr/eu.example.org',
      'dnsaddr=/dnsaddr/gone.example.org',
      'dnsaddr=nonsense',
      'v=spf1 -all'
    ],
    '_dnsaddr.eu.example.org': [`dnsaddr=/dns4/eu.example.org/tcp/4101/p2p/${two}`]
  })
  const found = async (text: string) => (await resolveDnsaddr(multiaddr(text), resolve)).map(String)
  const first = `/ip4/203.0.113.7/tcp/4101/p2p/${one}`
  t.deepEqual(await found('/dnsaddr/example.org'), [first, `/dns4/eu.example.org/tcp/4101/p2p/${two}`])
  t.deepEqual(await found(`/dnsaddr/example.org/p2p/${one}`), [first])
  await t.throwsAsync(found('/dnsaddr/gone.example.org'), { message: /ENOTFOUND/ })
})

test('lists that lead to each other end', async (t) => {
  const resolve = server({ '_dnsaddr.a.org': ['dnsaddr=/dnsaddr/a.org', 'dnsaddr=/dnsaddr/a.org'] })
  t.deepEqual(await resolveDnsaddr(multiaddr('/dnsaddr/a.org'), resolve), [])
})
