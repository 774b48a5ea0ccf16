/**
 * The network file lists an open network's maintainers, bootstrap nodes (`seeds`) and rules. Each version needs a
 * threshold of signatures from both its own maintainers and the previous version's, so a node with any version can
 * verify the chain to the newest. No single maintainer can change it.
 *
 * Nothing here depends on the current time, so a node with a wrong clock can still join.
 */
import type { Malformed } from '../errors.ts'
import type { Verify } from '../messages/envelope.ts'
import type { PeerId } from '../messages/messages.ts'
import { concat, fromString } from 'uint8arrays'
import { NETWORK_NAME } from './names.ts'

/** A bootstrap node. */
export interface Seed {
  peer: PeerId
  /** Host and port: `203.0.113.7:4101`, `[2001:db8::7]:4101` or `seed.example.org:4101`. */
  address: string
}

/** Network-wide defaults, which a machine's owner may override. */
export interface NetworkRules {
  /** The percentage of a provider's time that strangers get while other requesters are waiting. */
  strangersPercent: number
}

export interface NetworkFile {
  network: string
  /** Starts at 1. */
  version: number
  madeAt: number
  /** When the next version is due. An expired file keeps working, so that a network can outlive its maintainers. */
  endsAt: number
  /** The maintainers' public keys, as peer IDs. `keepers` is the field's name on the wire. */
  keepers: PeerId[]
  /** How many of them have to sign. */
  threshold: number
  seeds: Seed[]
  rules: NetworkRules
  /** SHA-256 of the list of exclusions (banned peers). Absent if nobody is banned. */
  exclusions?: Uint8Array
}

/** A file as it was signed. */
export interface SignedFile {
  file: NetworkFile
  /** The bytes that the signatures cover. */
  bytes: Uint8Array
  signatures: Uint8Array[]
}

/**
 * The minimum (`least`), maximum (`most`) and default (`usual`) of each rule. Files with values out of range are
 * rejected, whoever signed them.
 */
export const RULE_BOUNDS: Readonly<Record<keyof NetworkRules, { least: number; most: number; usual: number }>> = {
  strangersPercent: { least: 1, most: 20, usual: 3 }
}

export const DEFAULT_RULES: NetworkRules = { strangersPercent: RULE_BOUNDS.strangersPercent.usual }

/** The size limit of a value in the public BitTorrent DHT (BEP 44), where the file is published. */
export const MAX_FILE_BYTES = 996
const MAINTAINER_BOUNDS = { least: 3, most: 9 }
export const MAX_SEEDS = 16
const DAY_MS = 86_400_000
/** Maintainers must review and reissue the file at least this often. */
export const MAX_TERM_MS: number = 2 * 366 * DAY_MS
/** A bootstrap node's `host:port`, with IPv6 addresses in brackets. */
export const SEED_PATTERN: RegExp = /^(?:\[[0-9a-f:]{2,39}\]|[a-z0-9](?:[a-z0-9.-]{0,62}[a-z0-9])?):([1-9][0-9]{0,4})$/

/** The first thing that is wrong with a file, or undefined. */
export function fileProblem(file: NetworkFile): Malformed | undefined {
  const { network, version, madeAt, endsAt, keepers: maintainers, threshold, seeds, rules, exclusions } = file
  if (!NETWORK_NAME.test(network)) return { field: 'network', reason: 'is not the name of a network' }
  if (!(version >= 1)) return { field: 'version', reason: 'is missing' }
  if (!(endsAt > madeAt) || endsAt - madeAt > MAX_TERM_MS)
    return { field: 'end', reason: 'is not within two years of the day on which the file was made' }
  if (maintainers.length < MAINTAINER_BOUNDS.least || maintainers.length > MAINTAINER_BOUNDS.most)
    return {
      field: 'keepers',
      reason: `are ${maintainers.length}, and a network needs ${MAINTAINER_BOUNDS.least} to ${MAINTAINER_BOUNDS.most}`
    }
  if (new Set(maintainers).size < maintainers.length) return { field: 'keepers', reason: 'contain a duplicate key' }
  if (threshold * 2 <= maintainers.length || threshold >= maintainers.length)
    return {
      field: 'threshold',
      reason: `is ${threshold} of ${maintainers.length}: more than half have to sign, and the threshold must be reachable with one maintainer missing`
    }
  if (seeds.length > MAX_SEEDS) return { field: 'seeds', reason: `are ${seeds.length}, at most ${MAX_SEEDS}` }
  const invalidSeed = seeds.find(({ address }) => Number(SEED_PATTERN.exec(address)?.[1] ?? Infinity) > 65_535)
  if (invalidSeed !== undefined)
    return { field: 'seeds', reason: `${JSON.stringify(invalidSeed.address)} is not HOST:PORT` }
  if (exclusions !== undefined && exclusions.length !== 32)
    return { field: 'exclusions', reason: 'are not named by a SHA-256' }
  return rulesProblem(rules)
}

function rulesProblem(rules: NetworkRules): Malformed | undefined {
  for (const [name, { least, most }] of Object.entries(RULE_BOUNDS)) {
    const value = rules[name as keyof NetworkRules]
    if (!(value >= least && value <= most))
      return { field: name, reason: `is ${value}, and may only be ${least} to ${most}` }
  }
  return undefined
}

/**
 * The BEP 44 `salt` of a version in the public DHT. Each version has its own, so that a node that was offline can fetch
 * the whole chain.
 */
export function dhtSaltOf(network: string, version: number): Uint8Array {
  return fromString(`swarm/${network}/${version}`)
}

/** The bytes that the publisher of a value in the public DHT signs (BEP 44). `name` is its `salt`. */
export function publicValueBytes(name: Uint8Array, seq: number, value: Uint8Array): Uint8Array {
  return concat([fromString(`4:salt${name.length}:`), name, fromString(`3:seqi${seq}e1:v${value.length}:`), value])
}

/**
 * Maintainers sign the file in the format of a BEP 44 value. Any node can therefore republish it in the public DHT
 * under each signer's key, with no maintainer online.
 */
export function signedBytes({ file, bytes }: Pick<SignedFile, 'file' | 'bytes'>): Uint8Array {
  return publicValueBytes(dhtSaltOf(file.network, file.version), file.version, bytes)
}

/** The valid signatures, at most one per maintainer. */
export function signaturesOf(
  signed: SignedFile,
  maintainers: readonly PeerId[],
  verify: Verify
): Map<PeerId, Uint8Array> {
  const message = signedBytes(signed)
  const found = new Map<PeerId, Uint8Array>()
  for (const signature of signed.signatures) {
    const signer = maintainers.find((maintainer) => !found.has(maintainer) && verify(maintainer, message, signature))
    if (signer !== undefined) found.set(signer, signature)
  }
  return found
}

/** Returns an error if too few of the maintainers listed in `signerFile` have signed, and otherwise undefined. */
export function signersProblem(signed: SignedFile, signerFile: NetworkFile, verify: Verify): Malformed | undefined {
  const count = signaturesOf(signed, signerFile.keepers, verify).size
  if (count >= signerFile.threshold) return undefined
  const versionText = signerFile.version === signed.file.version ? '' : ` of version ${signerFile.version}`
  return {
    field: 'signatures',
    reason: `are not enough: ${count} so far, and ${signerFile.threshold} of the ${signerFile.keepers.length} maintainers${versionText} have to sign`
  }
}

/** Why `next` is not a valid successor of `previous`, or undefined if it is. */
export function successorProblem(previous: NetworkFile, next: SignedFile, verify: Verify): Malformed | undefined {
  const { file } = next
  if (file.network !== previous.network)
    return { field: 'network', reason: `is ${file.network}, and this is the network ${previous.network}` }
  if (file.version <= previous.version)
    return { field: 'version', reason: `is ${file.version}, and version ${previous.version} is here already` }
  if (file.version > previous.version + 1)
    return { field: 'version', reason: `is ${file.version}, and version ${previous.version + 1} has to come first` }
  return fileProblem(file) ?? signersProblem(next, previous, verify) ?? signersProblem(next, file, verify)
}

/** Why nodes would not accept a draft yet, or undefined. `before` is absent only for the first version. */
export function draftProblem(signed: SignedFile & { before?: SignedFile }, verify: Verify): Malformed | undefined {
  return signed.before === undefined
    ? signersProblem(signed, signed.file, verify)
    : successorProblem(signed.before.file, signed, verify)
}

/**
 * The chain from a trusted version to the newest valid one in `others`, which may be unordered and contain invalid
 * files. Of two valid files with the same version, the first wins.
 */
export function verifiedChain(trusted: SignedFile, others: readonly SignedFile[], verify: Verify): SignedFile[] {
  const chain = [trusted]
  for (;;) {
    const { file } = chain.at(-1) as SignedFile
    const next = others.find(
      (other) => other.file.version === file.version + 1 && !successorProblem(file, other, verify)
    )
    if (next === undefined) return chain
    chain.push(next)
  }
}
