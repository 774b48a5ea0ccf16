/**
 * Fuzz targets for data received from other nodes, routers and jobs. Each target has seed inputs (`samples`), and may
 * list tokens to insert (`words`) and the errors that it is allowed to throw (`refuses`).
 */
import { createHmac } from 'node:crypto'
import type { Stream } from '@libp2p/interface'
import { encode } from 'it-length-prefixed'
import { peekEnvelope, openEnvelope, sealEnvelope } from '../../protocol/messages/envelope.ts'
import { MAX_ENVELOPE_BYTES } from '../../protocol/messages/codec.ts'
import type { MessageType } from '../../protocol/messages/messages.ts'
import { capabilityKey } from '../../protocol/advert/keys.ts'
import { maintainer } from '../../protocol/network/_maintainers.ts'
import { DEFAULT_RULES } from '../../protocol/network/file.ts'
import { readExclusions } from '../../protocol/network/file-exclusions.ts'
import { packFile, unpackFile } from '../../protocol/network/file-wire.ts'
import { makeFile, signFile } from '../../node/network/maintainers/draft.ts'
import { samples, signedSample } from '../../protocol/messages/_samples.ts'
import { rawPax, rawTar } from '../../node/files/archive/_tar.ts'
import { ArchiveError } from '../../node/files/archive/errors.ts'
import { ArchiveScan } from '../../node/files/archive/inspect.ts'
import { readEntries } from '../../node/files/archive/read-tar.ts'
import { BlobError } from '../../node/files/blob/errors.ts'
import { decodeBlobManifest, encodeBlobManifest } from '../../node/files/blob/manifest.ts'
import * as blob from '../../node/files/blob/wire.ts'
import { parseRange } from '../../node/files/job-api/range.ts'
import { JobApiRefusal } from '../../node/files/job-api/refusal.ts'
import { parseReport } from '../../node/files/job-api/report.ts'
import { readQuestion } from '../../node/machine/egress/dns-message.ts'
import * as advert from '../../node/network/p2p/adverts/advert-wire.ts'
import { decodeHello, DirectError, encodeHello } from '../../node/network/p2p/direct/hello.ts'
import { MessageError } from '../../node/network/p2p/errors.ts'
import { readFrames } from '../../node/network/p2p/frames.ts'
import {
  decodeHopRequest,
  encodeHopStatus,
  encodeStopConnect,
  isStopAccepted
} from '../../node/network/p2p/relay/relay-wire.ts'
import * as stun from '../../node/network/paths/stun-wire.ts'
import * as probe from '../../node/network/paths/probe-wire.ts'
import * as relay from '../../node/network/relay/wire.ts'
import { indexIn } from '../../node/files/storage/entry.ts'
import { TransferError } from '../../node/files/transfer/errors.ts'
import { parseTransferResponse, checkRequest, StreamReader } from '../../node/files/transfer/wire.ts'
import type { Parser } from './fuzz.ts'

const NETWORK = 'swarm'
const DATAGRAM_BYTES = 1500
const JOB = 'j-0011223344556677'
const digest = 'ab'.repeat(32)
const id = new Uint8Array(12).fill(7)
const endpoint = { address: '203.0.113.7', port: 4001 }
const { send: key } = probe.probeKeys(new Uint8Array(32), true)
const sampleEnvelope = (type: string): Uint8Array =>
  sealEnvelope(signedSample(type as MessageType), { network: NETWORK, sign: () => new Uint8Array(64) })
const envelopes = Object.keys(samples).map(sampleEnvelope)

/** A fake stream that delivers the bytes in chunks and then ends. It implements only what `chunks` uses. */
function streamOf(bytes: Buffer, chunkBytes = 700): Stream {
  const listeners = new Map<string, (event: { data?: Uint8Array }) => void>()
  let at = 0
  const deliver = (): void => {
    while (stream.readStatus === 'readable' && at < bytes.length) {
      at += chunkBytes
      listeners.get('message')?.({ data: bytes.subarray(at - chunkBytes, at) })
    }
    if (stream.readStatus === 'readable') listeners.get('end')?.({})
  }
  const stream = {
    readStatus: 'readable',
    readBufferLength: 0,
    pause: () => (stream.readStatus = 'paused'),
    resume: () => {
      stream.readStatus = 'readable'
      queueMicrotask(deliver)
    },
    addEventListener: (type: string, listener: (event: object) => void) => {
      listeners.set(type, listener)
      if (type === 'close') queueMicrotask(deliver)
    },
    removeEventListener: (type: string) => listeners.delete(type)
  }
  return stream as unknown as Stream
}

/** Recomputes the tar header checksums. Otherwise almost every mutation would be rejected by the checksum test. */
function withChecksums(tar: Buffer): Buffer {
  const bytes = Buffer.from(tar)
  for (let at = 0; at + 512 <= bytes.length; at += 512) {
    const block = bytes.subarray(at, at + 512)
    if (block.toString('latin1', 257, 262) !== 'ustar') continue
    block.fill(' ', 148, 156)
    const sum = block.reduce((total, byte) => total + byte, 0)
    block.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148)
  }
  return bytes
}

async function scanArchive(input: Buffer): Promise<void> {
  const scan = new ArchiveScan(10_000, 'leaveOut')
  async function* source(): AsyncGenerator<Buffer> {
    yield withChecksums(input)
  }
  await readEntries(source(), 1 << 20, (entry) => scan.add(entry))
}

/**
 * Decodes a mutated path probe (a ping between two members), after recomputing its HMAC with their shared key. A probe
 * with a wrong HMAC would not be parsed.
 */
function readProbe(input: Buffer): void {
  const data = Buffer.from(input)
  if (probe.tagOf(data) === undefined) return
  const macOffset = data.length - 16
  data.set(createHmac('sha256', key.secret).update(data.subarray(0, macOffset)).digest().subarray(0, 16), macOffset)
  probe.decodeProbe(key, data)
}

const jsonParser = (parse: (value: Record<string, unknown>) => unknown) => (input: Buffer) => {
  let value: unknown
  try {
    value = JSON.parse(input.toString())
  } catch {
    return
  }
  if (typeof value === 'object' && value !== null) parse(value as Record<string, unknown>)
}
const JSON_WORDS = ['{', '}', '[', ']', ',', ':', 'null', '{}', '"a"']

/**
 * A network file with bootstrap nodes (`seeds`), maintainers (`keepers`) and exclusions, as maintainers exchange it.
 */
const networkFile = packFile(
  signFile(
    makeFile(
      {
        keepers: [1, 2, 3].map((seed) => maintainer(seed).peer),
        threshold: 2,
        rules: DEFAULT_RULES,
        seeds: [{ peer: maintainer(4).peer, address: '203.0.113.7:4101' }],
        exclusions: [{ peer: maintainer(5).peer, why: 'junk', untilMs: 2, proof: new Uint8Array(9) }]
      },
      { madeAt: 1, endsAt: 2 },
      { network: NETWORK }
    ),
    maintainer(1)
  )
)

export const WIRE_PARSERS: readonly Parser[] = [
  {
    name: 'network-file',
    samples: [networkFile],
    maxBytes: 65_536,
    parse: (input) => {
      const unpacked = unpackFile(input)
      if ('list' in unpacked && unpacked.list !== undefined) readExclusions(unpacked.list, unpacked.file)
    }
  },
  {
    name: 'envelope',
    samples: envelopes,
    maxBytes: MAX_ENVELOPE_BYTES,
    parse: (input) => {
      peekEnvelope(input)
      openEnvelope(input, { network: NETWORK, wallMs: 1_770_000_000_000, verify: () => true })
    }
  },
  {
    name: 'frames',
    samples: [Buffer.concat(envelopes.slice(0, 3).map((frame) => encode.single(frame).subarray()))],
    maxBytes: 65_536,
    parse: async (input) => {
      try {
        await readFrames(streamOf(input), { maxBytes: 16_384, withinMs: 60_000 }, async () => {})
      } catch (error) {
        // Ignore the errors of it-length-prefixed. They are matched by name, because it does not export their classes.
        if (
          !/^(InvalidMessageLength|InvalidDataLength|InvalidDataLengthLength|UnexpectedEOF)Error$/.test(
            (error as Error).name
          )
        )
          throw error
      }
    }
  },
  {
    name: 'job-stream',
    samples: [
      `${JSON.stringify({ kind: 'log', job: JOB, attempt: 1, offset: 0 })}\nrest`,
      `${JSON.stringify({ kind: 'storage', job: JOB, attempt: 1, sha256: digest, ticket: 'abc' })}\n`,
      `${JSON.stringify({ ok: true, sizeBytes: 5, headers: {} })}\n`
    ],
    words: JSON_WORDS,
    maxBytes: 8192,
    parse: async (input) => {
      const value = await new StreamReader(streamOf(input)).json()
      parseTransferResponse(value)
      checkRequest(value)
    },
    refuses: [TransferError]
  },
  {
    name: 'manifest',
    samples: [
      encodeBlobManifest({
        name: 'corpus',
        chunker: 'fixed-1048576',
        files: [
          { path: 'a/b.txt', chunks: [{ sha256: new Uint8Array(32), length: 5 }] },
          { path: 'a/c', chunks: [] }
        ]
      }).bytes
    ],
    maxBytes: 65_536,
    parse: (input) => decodeBlobManifest(input),
    refuses: [BlobError]
  },
  {
    name: 'blob-request',
    samples: [
      blob.encodeRequest({
        kind: 'data',
        job: JOB,
        attempt: 1,
        address: digest,
        manifest: true,
        have: true,
        chunks: [1, 2, 9]
      })
    ],
    maxBytes: blob.MAX_REQUEST_BYTES,
    parse: blob.decodeRequest,
    refuses: [BlobError]
  },
  {
    name: 'blob-reply',
    samples: [
      blob.encodeReply({ manifest: new Uint8Array(9), have: new Uint8Array(2) }),
      blob.encodeReply({ code: 'busy', message: 'x' })
    ],
    maxBytes: 65_536,
    parse: (input) => blob.decodeReply(input, 'x'),
    refuses: [BlobError]
  },
  {
    name: 'blob-ranges',
    samples: ['0-3,8', '5'],
    words: ['-', ',', '0', '63'],
    maxBytes: 8192,
    parse: (input) => blob.readRanges(input.toString()),
    refuses: [BlobError]
  },
  {
    name: 'archive',
    samples: [
      rawTar([
        { path: 'a/', type: '5' },
        { path: 'a/b.txt', content: 'hello' },
        { path: 'l', type: '2', target: 'a/b.txt' }
      ]),
      rawTar([
        rawPax({ path: 'long/name', size: '5' }),
        { path: 'x', content: 'hello' },
        { path: 'h', type: '1', target: 'x' }
      ])
    ],
    words: ['../', '/', 'ustar\u000000', '5', '20 path=a\n', '\u0000'],
    maxBytes: 65_536,
    parse: scanArchive,
    refuses: [ArchiveError]
  },
  {
    name: 'probe',
    samples: [
      probe.encodePing(key, { id: Buffer.alloc(8, 1), isPublic: true, own: endpoint }),
      probe.encodePong(key, {
        id: Buffer.alloc(8, 1),
        isPublic: false,
        heldUs: 5,
        mapped: { address: '2001:db8::1', port: 9 }
      }),
      probe.encodeRelays(key, [{ peer: 'x', ...endpoint } as never])
    ],
    maxBytes: DATAGRAM_BYTES,
    parse: readProbe
  },
  {
    name: 'stun',
    samples: [
      stun.encodeRequest({ id, fromOtherPort: true }),
      stun.encodeReply({ id, mapped: endpoint, otherPort: 5 }),
      stun.encodeReply({ id, mapped: { address: '2001:db8::1', port: 9 }, otherPort: undefined })
    ],
    maxBytes: DATAGRAM_BYTES,
    parse: (input) => [stun.decodeRequest(input), stun.decodeReply(input)]
  },
  {
    name: 'relay',
    samples: [
      relay.encodeBind({ type: 'bind', cookie: Buffer.alloc(16, 1), challenge: Buffer.alloc(16) }),
      relay.encodeRequest({ peer: 'abc', commit: new Uint8Array(9) }),
      relay.encodeRelayResponse({ port: 5000, cookie: Buffer.alloc(16, 1), relayName: 'amber-otter' }),
      relay.encodeRelayResponse({ refused: 'busy' })
    ],
    words: JSON_WORDS,
    maxBytes: DATAGRAM_BYTES,
    parse: (input) => [relay.decodeBind(input), relay.decodeRequest(input), relay.decodeRelayResponse(input)]
  },
  {
    name: 'relayed-connection',
    samples: [encodeHopStatus(100, { expire: 5, addrs: [new Uint8Array(8)] }), encodeStopConnect(new Uint8Array(38))],
    maxBytes: 4096,
    parse: (input) => [decodeHopRequest(input), isStopAccepted(input)],
    refuses: [MessageError]
  },
  {
    name: 'direct-connection',
    samples: [encodeHello({ candidates: [endpoint], stream: 5, secret: Buffer.alloc(16) })],
    words: JSON_WORDS,
    maxBytes: 2048,
    parse: decodeHello,
    refuses: [DirectError]
  },
  {
    name: 'advert-request',
    samples: [
      advert.encodeRequest({ put: { keys: [capabilityKey('a100', 'eu')], advert: sampleEnvelope('resourceAdvert') } }),
      advert.encodeRequest({
        get: { keys: [capabilityKey('a100', 'eu')], needs: { nodes: 1 } as never, limit: 5, cursor: '' }
      })
    ],
    maxBytes: advert.MAX_REQUEST_BYTES,
    parse: advert.decodeRequest,
    refuses: [MessageError]
  },
  {
    name: 'advert-reply',
    samples: [
      advert.encodeReply({ ...advert.EMPTY_REPLY, stored: ['a'], adverts: [sampleEnvelope('resourceAdvert')], seen: 5 })
    ],
    maxBytes: advert.MAX_REPLY_BYTES,
    parse: advert.decodeReply,
    refuses: [MessageError]
  },
  {
    name: 'dns-question',
    samples: [Buffer.from('0001010000010000000000000378797a036f72670000010001', 'hex')],
    maxBytes: DATAGRAM_BYTES,
    parse: readQuestion
  },
  {
    name: 'storage-index',
    samples: [
      JSON.stringify({
        version: { attempt: 1, seq: 5 },
        entries: [{ key: 'a/b', sha256: digest, sizeBytes: 5, at: 5 }]
      })
    ],
    words: JSON_WORDS,
    maxBytes: 65_536,
    parse: jsonParser(indexIn),
    refuses: []
  },
  {
    name: 'report',
    samples: [JSON.stringify({ step: 5, metrics: { loss: 0.5, lr: 'NaN' } })],
    words: JSON_WORDS,
    maxBytes: 16_384,
    parse: jsonParser(parseReport),
    refuses: [JobApiRefusal]
  },
  {
    name: 'http-range',
    samples: ['bytes=0-5', 'bytes=-5', 'bytes=5-'],
    words: ['bytes=', '-', ',', '5'],
    maxBytes: 8192,
    parse: (input) => parseRange(input.toString(), 100)
  }
]
