import { generateKeyPairSync, randomBytes, sign } from 'node:crypto'
import { createSocket } from 'node:dgram'
import test, { type ExecutionContext } from 'ava'
import { publicValueBytes } from '../../../../protocol/network/file.ts'
import { rendezvousKeysOf } from '../network-key.ts'
import { CLOSED_OUTSIDE, withDhtNodes } from '../outside.ts'
import { makeDht, type SmallDhtOptions } from './_dht.ts'
import { createPublicDht, type SignedValue } from './public-dht.ts'

const never = new AbortController().signal

async function makeWorld(t: ExecutionContext, options?: SmallDhtOptions) {
  const dht = await makeDht(options)
  t.teardown(dht.stop)
  const key = randomBytes(20)
  const join = (keys: () => Uint8Array[] = () => [key]) => {
    const client = createPublicDht({ keys, outside: withDhtNodes(CLOSED_OUTSIDE, dht.nodes) })
    t.teardown(client.close)
    const find = async () => {
      const found: string[] = []
      await client.source.find((address) => found.push(address.toString()), never)
      return found
    }
    return { ...client, find }
  }
  return { dht, key, join }
}

/** Asks again until the answer is there. */
async function until<T>(ask: () => Promise<T>, isThere: (answer: T) => boolean): Promise<T> {
  for (;;) {
    const answer = await ask()
    if (isThere(answer)) return answer
  }
}

test('a node that was announced is found, with its port and the address that it is seen under', async (t) => {
  const { join } = await makeWorld(t)
  t.deepEqual(await join().find(), [])
  join().announce(4101)
  const newcomer = join()
  t.deepEqual(await until(newcomer.find, ({ length }) => length > 0), ['/ip4/127.0.0.1/tcp/4101'])
  t.deepEqual(newcomer.view(), { isUsed: true })
})

test("a private network is found across midnight, but not with the day before's key", async (t) => {
  const { join } = await makeWorld(t)
  const network = { name: 'lab', secret: randomBytes(32) }
  const keysAt = (time: string) => rendezvousKeysOf(network, Date.parse(time))
  let now = '2027-03-01T12:00Z'
  const member = join(() => keysAt(now))
  const observer = join(() => keysAt('2027-03-01T12:00Z'))
  const newcomer = join(() => keysAt('2027-03-01T23:30Z'))
  now = '2027-03-02T01:30Z'
  member.announce(4101)
  t.deepEqual(await until(newcomer.find, ({ length }) => length > 0), ['/ip4/127.0.0.1/tcp/4101'])
  t.deepEqual(await observer.find(), [])
})

test('a value is read as its owner has signed it, and only the owner can change it', async (t) => {
  const { join } = await makeWorld(t)
  const { publicKey: exported, privateKey } = generateKeyPairSync('ed25519')
  const publicKey = exported.export({ format: 'der', type: 'spki' }).subarray(-32)
  const signed = (seq: number, text: string | Buffer): SignedValue => {
    const fields = { salt: 'file', seq, value: Buffer.from(text) }
    return {
      ...fields,
      publicKey,
      signature: sign(null, publicValueBytes(Buffer.from(fields.salt), seq, fields.value), privateKey)
    }
  }
  const read = async () => {
    const found = await join().get(publicKey, 'file')
    return found && `${found.seq} ${Buffer.from(found.value).toString()}`
  }
  t.is(await read(), undefined)
  t.true((await join().put(signed(1, 'first'))) > 1)
  t.true((await join().put(signed(2, 'second'))) > 1)
  t.is(await read(), '2 second')

  const found = (await join().get(publicKey, 'file')) as SignedValue
  t.is(await join().put(signed(1, 'first')), 0, 'an older one')
  t.is(await join().put({ ...found, seq: 3 }), 0, 'a signature that is not for this')
  t.is(await read(), '2 second')

  const other = await makeWorld(t)
  t.true((await other.join().put(found)) > 1, 'somebody without the key stores it again, here in another DHT')
  t.deepEqual((await other.join().get(publicKey, 'file'))?.signature, found.signature)
  t.true((await join().put(signed(4, Buffer.alloc(996)))) > 1, 'the longest')
})

test('a key that is filled up from few addresses brings one candidate for each, and who is in can renew', async (t) => {
  const { dht, key, join } = await makeWorld(t, { maxPeers: 40 })
  const fill = async () => {
    for (let i = 0; i < 60; i++) t.true((await dht.announce(key, `127.8.0.${(i % 4) + 1}`, 1000 + i)) > 0)
  }
  const renew = async () => await dht.announce(key, '127.7.0.1', 4101)
  await renew()
  for (let round = 0; round < 2; round++) {
    await fill()
    await renew()
    const found = (await join().find()).map((address) => address.split('/')[2])
    t.deepEqual(found.sort(), ['127.7.0.1', '127.8.0.1', '127.8.0.2', '127.8.0.3', '127.8.0.4'])
  }
})

test('a search leaves no socket open, whether it ends by itself or is ended', async (t) => {
  const { dht, key } = await makeWorld(t, { dead: 8 })
  let open = 0
  const openSocket = () => {
    open++
    return createSocket('udp4').on('close', () => open--)
  }
  const host = { openSocket, resolve: async () => ['127.0.0.1'] }
  const client = createPublicDht({ keys: () => [key], outside: withDhtNodes(CLOSED_OUTSIDE, dht.nodes), host })
  dht.storeDead(key, 1)
  const stop = new AbortController()
  await client.source.find(() => stop.abort(), stop.signal)
  t.is(open, 0)
  await client.source.find(() => {}, never)
  t.is(open, 0)
  void client.source.find(() => {}, never)
  await client.close()
  t.is(open, 0)
})

test('nodes that do not answer end a search, and it is known that none did', async (t) => {
  const { dht, join } = await makeWorld(t, { live: 1 })
  const client = join()
  await dht.stop()
  t.deepEqual(await client.find(), [])
  t.regex(client.view().problem ?? '', /no response over UDP/)
})

test('a machine without an IPv4 route is told so, and no firewall is blamed', async (t) => {
  const unreachable = Object.assign(new Error('send ENETUNREACH'), { code: 'ENETUNREACH' })
  const send = (...args: unknown[]): void => (args.at(-1) as (error: Error) => void)(unreachable)
  const openSocket = () => Object.assign(createSocket('udp4'), { send })
  const host = { openSocket, resolve: async () => [], queryMs: 200 }
  const { dht, key } = await makeWorld(t, { live: 1 })
  const client = createPublicDht({ keys: () => [key], outside: withDhtNodes(CLOSED_OUTSIDE, dht.nodes), host })
  t.teardown(client.close)
  await client.source.find(() => t.fail(), never)
  t.regex(client.view().problem ?? '', /^this machine has no IPv4 route/)
})
