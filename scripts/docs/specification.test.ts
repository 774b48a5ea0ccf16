/** Holds the constants of protocol/README.md, which other implementations depend on, against the code. */
import { hash } from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { fromString } from 'uint8arrays'
import { encodeNetworkInvitation } from '../../node/core/networks/invitation.ts'
import { newSecret } from '../../node/core/networks/networks.ts'
import { makeStranger, offer } from '../../node/network/p2p/_net.ts'
import { MAX_KEYS, MAX_REQUEST_BYTES } from '../../node/network/p2p/adverts/advert-wire.ts'
import { HOLDERS_PER_KEY } from '../../protocol/advert/shards.ts'
import { HOLDERS_QUERIED_PER_KEY } from '../../protocol/advert/search.ts'
import { createIdentity } from '../../node/network/p2p/identity.ts'
import { prologueOf } from '../../node/network/p2p/network-key.ts'
import { wire } from '../../proto/wire.ts'
import { capabilityKey, offerTopic } from '../../protocol/advert/keys.ts'
import { MAX_ADVERT_BYTES, MAX_ADVERTS_PER_KEY, MAX_PAGE_SIZE } from '../../protocol/advert/store.ts'
import { ADVERT_TTL_MS, MAX_SKEW_MS } from '../../protocol/limits.ts'
import { maxBytesOf, messageType } from '../../protocol/messages/codec.ts'
import { ENVELOPE_VERSION, sealEnvelope } from '../../protocol/messages/envelope.ts'
import { DEFAULT_NETWORK, OPEN_NETWORK } from '../../protocol/network/names.ts'
import { ROOT } from '../root.ts'

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')
const TEXT = read('protocol/README.md')

/** The first code span after these words, with its placeholders filled in. */
function stated(words: string, values: Record<string, string | number> = {}): string {
  const template = TEXT.split(words)[1]?.split('`')[1]
  if (template === undefined) throw new Error(`protocol/README.md does not say "${words}"`)
  return template.replace(/<(.+?)>/g, (_, name: string) => String(values[name]))
}

test('the specification has the number and size limit of every message type', (t) => {
  const cells = Array.from({ length: 1000 }, (_, id) => id).flatMap((id) => {
    const type = messageType(id)
    return type ? [`${id} | ${type.charAt(0).toUpperCase()}${type.slice(1)} | ${maxBytesOf(type) / 1024}`] : []
  })
  t.deepEqual(TEXT.match(/(?<=\| )\d+ \| [A-Z]\w+ \| [\d.]+(?= \|)/g)?.toSorted(), cells.toSorted())
})

test('the specification lists the protocol IDs that nodes use', async (t) => {
  const { node, stop } = await makeStranger()
  t.teardown(stop)
  const own = globSync('node/network/**/*.ts', { cwd: ROOT, exclude: ['**/*.test.ts', '**/_*'] }).flatMap(
    (file) => read(file).match(/(?<=')\/swarm\/[a-z/-]+\d\.\d\.\d(?=')/g) ?? []
  )
  const table = TEXT.split('| libp2p protocol |')[1]?.split('\n\n')[0]
  t.deepEqual(table?.match(/(?<=`)\/[^`]+/g)?.toSorted(), [...new Set([...own, ...node.getProtocols()])].toSorted())
  const { upgrader } = node.services
  t.deepEqual([...upgrader.getConnectionEncrypters().keys()], [stated('Noise XX')])
  t.deepEqual([...upgrader.getStreamMuxers().keys()], [stated('and yamux')])
})

test('gossip has the specified topics, signing policy and message IDs', async (t) => {
  const { node, stop } = await makeStranger()
  t.teardown(stop)
  const { pubsub } = node.services
  const topic = stated('**Topics**', { class: 'a100', region: 'eu' })
  t.is(topic, offerTopic('a100', 'eu'))
  t.is(stated('**Signing policy.**'), pubsub.globalSignaturePolicy)
  const prefix = stated('**Message IDs** are the first 20 bytes of the SHA-256', {
    topic,
    'topic length': topic.length
  })
  const { msgIdFn } = pubsub as unknown as { msgIdFn: (message: object) => Uint8Array }
  t.deepEqual(msgIdFn({ topic, data: Buffer.from('data') }), hash('sha256', `${prefix}data`, 'buffer').subarray(0, 20))
})

test('the prologue follows from the name and the invitation as specified', (t) => {
  const prefix = Buffer.from(stated('**Prologue.**', { network: 'lab' }))
  t.deepEqual(prologueOf({ name: 'lab' }), prefix)
  const network = { name: 'lab', secret: newSecret(), addresses: [] }
  const start = stated('fragment of the invitation', { network: 'lab', fragment: '' })
  const fragment = fromString(encodeNetworkInvitation(network).replace(start, ''), 'base58btc')
  t.deepEqual(prologueOf(network), Buffer.concat([prefix, fragment.subarray(0, 32)]))
})

test('a signature covers the specified bytes', (t) => {
  const { peer, sign } = createIdentity()
  const sealed = sealEnvelope({ from: peer, issuedAt: 1, expiresAt: 2, body: offer() }, { network: 'lab', sign })
  const { payload, signature } = wire.Envelope.decode(sealed)
  const prefix = stated('**Signature.**', { network: 'lab', 'type number': 2, 'payload length': payload.length })
  t.deepEqual([...signature], [...sign(Buffer.concat([Buffer.from(prefix), payload]))])
})

test('advert keys, names and limits are as specified', (t) => {
  t.is(stated('A key is the text', { class: 'a100', region: 'us-east' }), capabilityKey('a100', 'US East'))
  const phrases = [
    `\`${DEFAULT_NETWORK}\` by default, and \`${OPEN_NETWORK}\` for the open network`,
    `secret of ${newSecret().length} raw bytes`,
    `the version (${ENVELOPE_VERSION})`,
    `at most ${MAX_SKEW_MS / 1000} s in the future`,
    `the ${HOLDERS_PER_KEY} DHT servers closest`,
    `the ${HOLDERS_QUERIED_PER_KEY} closest servers`,
    `1 to ${MAX_KEYS} keys and at most ${MAX_REQUEST_BYTES / 1024} KiB`,
    `TTL is at most ${ADVERT_TTL_MS / 60_000} min, and the size is at most ${MAX_ADVERT_BYTES / 1024} KiB`,
    `at most ${MAX_ADVERTS_PER_KEY} adverts per key`,
    `\`limit\`, from 1 to ${MAX_PAGE_SIZE}`
  ]
  for (const phrase of phrases) t.true(TEXT.includes(phrase), phrase)
})
