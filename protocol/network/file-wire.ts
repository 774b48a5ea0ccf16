/**
 * Encodes and decodes network files, which list an open network's maintainers (`keepers`), bootstrap nodes (`seeds`)
 * and rules. A received file keeps its signed bytes, and is never re-encoded for verification.
 */
import { concat, fromString, toString } from 'uint8arrays'
import { wire } from '../../proto/wire.ts'
import type { Malformed } from '../errors.ts'
import type { PeerId } from '../messages/messages.ts'
import {
  fileProblem,
  MAX_FILE_BYTES,
  type NetworkFile,
  type NetworkRules,
  RULE_BOUNDS,
  type SignedFile
} from './file.ts'

/** The bytes that precede an Ed25519 key in a peer id. */
const PEER_PREFIX = new Uint8Array([0, 36, 8, 1, 18, 32])
const KEY_BYTES = 32
const SIGNATURE_BYTES = 64
/** Enough for all maintainers of two versions, with some to spare. It bounds the cost of verification. */
const MAX_SIGNATURES = 24

/** The Ed25519 key in a peer id, or undefined if it has none. */
export function keyOfPeer(peer: PeerId): Uint8Array | undefined {
  if (!/^[1-9A-HJ-NP-Za-km-z]{52}$/.test(peer)) return undefined
  const bytes = fromString(peer, 'base58btc')
  const isKey = bytes.length === PEER_PREFIX.length + KEY_BYTES && PEER_PREFIX.every((byte, at) => bytes[at] === byte)
  return isKey ? bytes.subarray(PEER_PREFIX.length) : undefined
}

export function peerOfKey(key: Uint8Array): PeerId {
  return toString(concat([PEER_PREFIX, key]), 'base58btc')
}

/** The bytes that maintainers sign. All peer IDs must embed their public key. */
export function encodeFile(file: NetworkFile): Uint8Array {
  const { keepers: maintainers, seeds, rules, ...rest } = file
  const keyOf = (peer: PeerId): Uint8Array => keyOfPeer(peer) ?? new Uint8Array()
  const nonDefaultRules = Object.entries(rules).filter(
    ([name, value]) => value !== RULE_BOUNDS[name as keyof NetworkRules].usual
  )
  const bytes = wire.NetworkFile.encode({
    ...rest,
    keepers: maintainers.map(keyOf),
    seeds: seeds.map(({ peer, address }) => ({ peer: keyOf(peer), address })),
    ...(nonDefaultRules.length === 0 ? {} : { rules: Object.fromEntries(nonDefaultRules) })
  }).finish()
  return new Uint8Array(bytes)
}

/** Reads a file and checks everything but its signatures. */
export function readFile(bytes: Uint8Array, signatures: Uint8Array[] = []): SignedFile | Malformed {
  if (bytes.length > MAX_FILE_BYTES)
    return { field: 'file', reason: `has ${bytes.length} bytes, and the public DHT takes ${MAX_FILE_BYTES}` }
  const decoded = tryDecode(() => wire.NetworkFile.decode(bytes))
  if (decoded === undefined) return { field: 'file', reason: 'is not a network file' }
  const { network, version, madeAt, endsAt, threshold, exclusions } = decoded
  const keys = [...decoded.keepers, ...decoded.seeds.map(({ peer }) => peer ?? new Uint8Array())]
  if (keys.some((key) => key.length !== KEY_BYTES)) return { field: 'keys', reason: 'do not all have 32 bytes' }
  const file: NetworkFile = {
    network,
    version,
    madeAt,
    endsAt,
    threshold,
    keepers: decoded.keepers.map(peerOfKey),
    seeds: decoded.seeds.map(({ peer, address }) => ({ peer: peerOfKey(peer as Uint8Array), address: address ?? '' })),
    rules: { strangersPercent: decoded.rules?.strangersPercent || RULE_BOUNDS.strangersPercent.usual },
    ...(exclusions.length === 0 ? {} : { exclusions: new Uint8Array(exclusions) })
  }
  const usable = signatures.filter(({ length }) => length === SIGNATURE_BYTES).slice(0, MAX_SIGNATURES)
  return fileProblem(file) ?? { file, bytes: new Uint8Array(bytes), signatures: usable }
}

/** A signed file with its attachments, as maintainers exchange it and nodes store it. */
export interface NetworkFileBundle extends SignedFile {
  /** The encoded ban list, if it is attached. */
  list?: Uint8Array
  /** The previous version. It is attached to drafts, so that maintainers can review the changes. */
  before?: SignedFile
}

export function packFile({ bytes, signatures, list, before }: NetworkFileBundle): Uint8Array {
  const bundle = {
    file: bytes,
    signatures,
    ...(list === undefined ? {} : { exclusions: list }),
    ...(before === undefined ? {} : { before: wire.SignedNetworkFile.encode(wireOf(before)).finish() })
  }
  return new Uint8Array(wire.SignedNetworkFile.encode(bundle).finish())
}

const wireOf = ({ bytes, signatures }: SignedFile) => ({ file: bytes, signatures })

export function unpackFile(packed: Uint8Array): NetworkFileBundle | Malformed {
  const decoded = tryDecode(() => wire.SignedNetworkFile.decode(packed))
  const signed = readSigned(decoded)
  if (decoded === undefined || !('file' in signed)) return signed
  const before =
    decoded.before.length === 0 ? undefined : readSigned(tryDecode(() => wire.SignedNetworkFile.decode(decoded.before)))
  if (before !== undefined && !('file' in before)) return before
  return {
    ...signed,
    ...(decoded.exclusions.length === 0 ? {} : { list: new Uint8Array(decoded.exclusions) }),
    ...(before === undefined ? {} : { before })
  }
}

function readSigned(decoded: wire.SignedNetworkFile | undefined): SignedFile | Malformed {
  if (decoded === undefined) return { field: 'file', reason: 'is not a signed network file' }
  const signatures = decoded.signatures.map((signature) => new Uint8Array(signature))
  return readFile(decoded.file, signatures)
}

/** Returns undefined where protobufjs throws for invalid bytes. */
function tryDecode<T>(decode: () => T): T | undefined {
  try {
    return decode()
  } catch {
    return undefined
  }
}
