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
  /** How much of the time strangers get while others wait, in percent. */
  strangersPercent: number
}

export interface NetworkFile {
  network: string
  /** 1 for the first one. */
  version: number
  madeAt: number
  /** When the next version is due. An expired file keeps working, so that a network can outlive its maintainers. */
  endsAt: number
  /** The maintainers' public keys, as peer ids. The name is that of the wire field. */
  keepers: PeerId[]
  /** How many of them have to sign. */
  threshold: number
  seeds: Seed[]
  rules: NetworkRules
  /** SHA-256 of the list of exclusions. Absent if nobody is excluded. */
  exclusions?: Uint8Array
}

/** A file as it was signed. */
export interface SignedFile {
  file: NetworkFile
  /** The bytes that the signatures cover. */
  bytes: Uint8Array
  signatures: Uint8Array[]
}

/** What the maintainers may set. Files with other values are refused, whoever has signed them. */
export const RULE_BOUNDS: Readonly<Record<keyof NetworkRules, { least: number; most: number; usual: number }>> = {
  strangersPercent: { least: 1, most: 20, usual: 3 }
}

export const DEFAULT_RULES: NetworkRules = { strangersPercent: RULE_BOUNDS.strangersPercent.usual }

/** The size limit of a value in the public DHT (BEP 44). */
export const MAX_FILE_BYTES = 996
const MAINTAINERS = { least: 3, most: 9 }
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
  if (maintainers.length < MAINTAINERS.least || maintainers.length > MAINTAINERS.most)
    return {
      field: 'keepers',
      reason: `are ${maintainers.length}, and a network needs ${MAINTAINERS.least} to ${MAINTAINERS.most}`
    }
  if (new Set(maintainers).size < maintainers.length) return { field: 'keepers', reason: 'contain a duplicate key' }
  if (threshold * 2 <= maintainers.length || threshold >= maintainers.length)
    return {
      field: 'threshold',
      reason: `is ${threshold} of ${maintainers.length}: more than half have to sign, and the threshold must be reachable with one maintainer missing`
    }
  if (seeds.length > MAX_SEEDS) return { field: 'seeds', reason: `are ${seeds.length}, at most ${MAX_SEEDS}` }
  const wrong = seeds.find(({ address }) => Number(SEED_PATTERN.exec(address)?.[1] ?? Infinity) > 65_535)
  if (wrong !== undefined) return { field: 'seeds', reason: `${JSON.stringify(wrong.address)} is not HOST:PORT` }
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
export function publicNameOf(network: string, version: number): Uint8Array {
  return fromString(`swarm/${network}/${version}`)
}

/** What the owner of a value in the public DHT signs (BEP 44). The value's name is its `salt`. */
export function publicValueBytes(name: Uint8Array, seq: number, value: Uint8Array): Uint8Array {
  return concat([fromString(`4:salt${name.length}:`), name, fromString(`3:seqi${seq}e1:v${value.length}:`), value])
}

/**
 * Maintainers sign the file in the format of a BEP 44 value. Any node can therefore republish it in the public DHT
 * under each signer's key, with no maintainer online.
 */
export function signedBytes({ file, bytes }: Pick<SignedFile, 'file' | 'bytes'>): Uint8Array {
  return publicValueBytes(publicNameOf(file.network, file.version), file.version, bytes)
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

/** Why too few maintainers of `by` have signed, or undefined if enough have. */
export function signersProblem(signed: SignedFile, by: NetworkFile, verify: Verify): Malformed | undefined {
  const count = signaturesOf(signed, by.keepers, verify).size
  if (count >= by.threshold) return undefined
  const whose = by.version === signed.file.version ? '' : ` of version ${by.version}`
  return {
    field: 'signatures',
    reason: `are not enough: ${count} so far, and ${by.threshold} of the ${by.keepers.length} maintainers${whose} have to sign`
  }
}

/** Why a file may not follow another one, or undefined if it may. */
export function nextProblem(before: NetworkFile, next: SignedFile, verify: Verify): Malformed | undefined {
  const { file } = next
  if (file.network !== before.network)
    return { field: 'network', reason: `is ${file.network}, and this is the network ${before.network}` }
  if (file.version <= before.version)
    return { field: 'version', reason: `is ${file.version}, and version ${before.version} is here already` }
  if (file.version > before.version + 1)
    return { field: 'version', reason: `is ${file.version}, and version ${before.version + 1} has to come first` }
  return fileProblem(file) ?? signersProblem(next, before, verify) ?? signersProblem(next, file, verify)
}

/** Why nodes would not accept a draft yet, or undefined. `before` is absent only for the first version. */
export function unfinished(signed: SignedFile & { before?: SignedFile }, verify: Verify): Malformed | undefined {
  return signed.before === undefined
    ? signersProblem(signed, signed.file, verify)
    : nextProblem(signed.before.file, signed, verify)
}

/**
 * The chain from a trusted version to the newest valid one in `others`, which may be unordered and contain invalid
 * files. Of two valid files with the same version, the first wins.
 */
export function newestOf(trusted: SignedFile, others: readonly SignedFile[], verify: Verify): SignedFile[] {
  const chain = [trusted]
  for (;;) {
    const { file } = chain.at(-1) as SignedFile
    const next = others.find((other) => other.file.version === file.version + 1 && !nextProblem(file, other, verify))
    if (next === undefined) return chain
    chain.push(next)
  }
}
