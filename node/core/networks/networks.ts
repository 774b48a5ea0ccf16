/**
 * The private ("closed") networks that this node knows. Anyone with a network's secret can join it, so secrets are
 * stored in an owner-only file, and never in a command line or an environment variable, which other users or programs
 * may see.
 */
import { createHash, randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ownValue } from '../../../protocol/own-value.ts'
import { NETWORK_NAME, NETWORK_NAME_IN_WORDS, OPEN_NETWORK, DEFAULT_NETWORK } from '../../../protocol/network/names.ts'
import { configFileOf, patchConfigFile, readConfigFile } from '../config/index.ts'
import { makeFolderSync } from '../disk/folder.ts'
import { omitUndefined } from '../given.ts'
import { errorsNamed } from '../../../protocol/errors.ts'
import { damageOf, keptCopyPath, readStateText, saveState } from '../state/last-good.ts'
import { unconfirmedRecoveries } from '../state/recoveries.ts'
import { SECRET_BYTES, StoredNetworkSecrets } from '../state/secrets-file.ts'

/** It has a secret, or an ID if it is managed, or both if it was upgraded to a managed network. */
export interface ClosedNetwork {
  secret?: Uint8Array | undefined
  id?: string | undefined
  /** Set while this node is no member of the managed network. */
  credential?: OwnCredential | undefined
  /** The inviter's addresses, as multiaddrs without a peer ID. */
  addresses: string[]
}

/** An invitation has a seed. A join token or project key has a ticket, and a seed unless that names this node. */
export interface OwnCredential {
  seed?: Uint8Array | undefined
  ticket?: Uint8Array | undefined
}

type StoredNetwork = StoredNetworkSecrets[string]
type NetworkIdentity = Pick<ClosedNetwork, 'secret' | 'id'>

/** @throws NetworkError */
export function checkPrivateNetworkName(name: string): void {
  if (!NETWORK_NAME.test(name))
    throw new NetworkError(NetworkErrorCode.name, `'${name}' is not a valid network name: use ${NETWORK_NAME_IN_WORDS}`)
  if (name === OPEN_NETWORK || name === DEFAULT_NETWORK)
    throw new NetworkError(
      NetworkErrorCode.name,
      `the network ${name} already exists and cannot be made private: choose another name`
    )
}

export function newSecret(): Uint8Array {
  return randomBytes(SECRET_BYTES)
}

/**
 * A short fingerprint that distinguishes private networks of the same name, without revealing the secret. An upgrade
 * does not change it, so the user's answers about the network still hold.
 */
export function networkFingerprintOf({ secret, id = '' }: NetworkIdentity): string {
  return createHash('sha256')
    .update('mark')
    .update(secret ?? id)
    .digest('hex')
    .slice(0, 6)
}

/** Whether this node began to found a managed network, and has not signed its charter yet. */
export function isUnfounded({ credential }: Pick<ClosedNetwork, 'credential'> = {}): boolean {
  return credential !== undefined && (credential.seed ?? credential.ticket) === undefined
}

export function isSameNetwork(one: NetworkIdentity, other: NetworkIdentity): boolean {
  if (one.id !== undefined && other.id !== undefined) return one.id === other.id
  return one.secret !== undefined && other.secret !== undefined && Buffer.from(one.secret).equals(other.secret)
}

/**
 * The private network with this name, or undefined if the node has no secret for it.
 * @throws NetworkError
 */
export function knownNetwork(dataDir: string, name: string): ClosedNetwork | undefined {
  const stored = readSecrets(secretsFile(dataDir))
  const found = ownValue(stored, name)
  return found && decodeNetwork(found)
}

function decodeNetwork({ secret, id, credential, addresses }: StoredNetwork): ClosedNetwork {
  const bytesOf = (text: string | undefined) => (text === undefined ? undefined : Buffer.from(text, 'base64url'))
  const decoded = { secret: bytesOf(secret), id, credential: credential && { seed: bytesOf(credential.seed) } }
  return { ...omitUndefined(decoded), addresses }
}

function encodeNetwork({ secret, id, credential, addresses }: ClosedNetwork): StoredNetwork {
  const textOf = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString('base64url')
  const encoded = { secret: textOf(secret), id, credential: credential && { seed: textOf(credential.seed) } }
  return { ...omitUndefined(encoded), addresses }
}

/**
 * The names of the known private networks. One that was replaced by another of the same name is listed like
 * `lab@3f9a1c`.
 */
export function knownNetworks(dataDir: string): string[] {
  return Object.keys(readSecrets(secretsFile(dataDir)))
}

/**
 * Called at startup if the node has no secret for its network, to check that a lost file is not the cause. It changes
 * nothing, and gives the same result before and after corrupt files are recovered.
 * @throws NetworkError if the node would join a different network than before
 */
export function checkNetworkNotLost(dataDir: string, name: string): void {
  if (name === OPEN_NETWORK) return
  const file = secretsFile(dataDir)
  const damagedFiles = [`${file}.damaged`].filter((path) => existsSync(path) || isLost(file))
  if (name === DEFAULT_NETWORK) {
    const settings = configFileOf(dataDir)
    const wasLost = isLost(settings) || unconfirmedRecoveries(dataDir)?.['config.json'] === 'lost'
    if (!wasLost || 'network' in readConfigFile(settings)) return
    const knownNames = knownNetworks(dataDir)
    if (knownNames.length === 0 && damagedFiles.length === 0) return
    const names = [...knownNames, OPEN_NETWORK, DEFAULT_NETWORK].join(', ')
    const message = `${settings} was damaged and had no good copy, so this node does not know its network; choose one of ${names}: swarm join NAME`
    throw new NetworkError(NetworkErrorCode.file, message)
  }
  // Apart from the open network, only a private network has its own peer directory, so this is evidence of one.
  const leftovers = [join(dataDir, `peers-${name}`)].filter((path) => existsSync(path)).concat(damagedFiles)
  if (leftovers.length === 0) return
  const copy = keptCopyPath(file)
  const restore = copy === undefined ? '' : `copy its last good copy ${copy} to ${file}, or `
  const message = `the secret of the network ${name} is missing because ${file} was damaged or deleted; ${restore}join it again with \`swarm join INVITATION\`, or, if it is not private, delete ${leftovers.join(' and ')}`
  throw new NetworkError(NetworkErrorCode.file, message)
}

function isLost(file: string): boolean {
  const damage = damageOf(file)
  return damage !== undefined && damage.copy === undefined
}

/**
 * The directory of a network's known peers. The open network and each private network have their own, because another
 * network's peers would not respond and would be pruned. All other networks share `peers`, as they did before private
 * networks existed.
 */
export function peersFolder(dataDir: string, name: string): string {
  const hasOwnFolder = name === OPEN_NETWORK || knownNetwork(dataDir, name) !== undefined
  return join(dataDir, hasOwnFolder ? `peers-${name}` : 'peers')
}

/**
 * Saves a private network's secret. An earlier network with the same name is kept as `NAME@FINGERPRINT`, in case the
 * user wants to return to it, unless it was never founded.
 * @throws NetworkError
 */
export function saveNetworkSecret(dataDir: string, name: string, network: ClosedNetwork): SavedNetworkResult {
  const file = secretsFile(dataDir)
  const previousNetworks = readSecrets(file)
  const earlier = knownNetwork(dataDir, name)
  const isReplaced = earlier !== undefined && !isUnfounded(earlier) && !isSameNetwork(earlier, network)
  const replaced = isReplaced ? `${name}@${networkFingerprintOf(earlier)}` : undefined
  const next: StoredNetworkSecrets = {
    ...previousNetworks,
    [name]: { ...entryOf(previousNetworks, network), ...encodeNetwork(network) }
  }
  if (replaced !== undefined) {
    for (const other of Object.keys(next)) if (other.startsWith(`${name}@`)) delete next[other]
    next[replaced] = previousNetworks[name] as StoredNetwork
  }
  writeSecrets(file, next)
  return { replaced, undo: () => writeSecrets(file, previousNetworks) }
}

/**
 * The name that the user agreed to show in a network's queue: empty after a no, and undefined without an answer.
 * Consent belongs to the secret or ID, because another network may have the same name.
 * @throws NetworkError
 */
export function shownNameIn(dataDir: string, network: NetworkIdentity): string | undefined {
  return entryOf(readSecrets(secretsFile(dataDir)), network)?.shownName
}

/** @throws NetworkError */
export function saveShownName(dataDir: string, network: string, shownName: string): void {
  updateEntry(dataDir, network, { shownName })
}

/**
 * Records that this node is a member of a managed network, and deletes its invitation.
 * @throws NetworkError
 */
export function saveAsMember(dataDir: string, network: string, id: string): void {
  updateEntry(dataDir, network, { id, credential: undefined })
}

function updateEntry(dataDir: string, network: string, change: Partial<StoredNetwork>): void {
  const file = secretsFile(dataDir)
  const networks = readSecrets(file)
  const entry = ownValue(networks, network)
  if (entry !== undefined) writeSecrets(file, { ...networks, [network]: { ...entry, ...change } })
}

function entryOf(networks: StoredNetworkSecrets, network: NetworkIdentity): StoredNetwork | undefined {
  return Object.values(networks).find((entry) => isSameNetwork(decodeNetwork(entry), network))
}

/** The result of saving a network's secret. */
export interface SavedNetworkResult {
  /** The new name of the network that previously had this name, if any. */
  replaced: string | undefined
  undo: () => void
}

/**
 * Sets the network that the node joins on its next start. With undefined, its other settings decide.
 * @throws NetworkError
 */
export function chooseNetwork(dataDir: string, network: string | undefined): void {
  const file = configFileOf(dataDir)
  withWriteError(file, () => patchConfigFile(file, { network }))
}

function writeSecrets(file: string, networks: StoredNetworkSecrets): void {
  withWriteError(file, () => {
    makeFolderSync(dirname(file), 0o700)
    saveState(file, `${JSON.stringify(networks, null, 2)}\n`)
  })
}

function withWriteError(file: string, work: () => void): void {
  try {
    work()
  } catch (cause) {
    const message = `nothing was changed, because ${file} cannot be written (${(cause as Error).message})`
    throw new NetworkError(NetworkErrorCode.file, message, { cause })
  }
}

function secretsFile(dataDir: string): string {
  return join(dataDir, 'networks.json')
}

function readSecrets(file: string): StoredNetworkSecrets {
  try {
    return StoredNetworkSecrets.parse(JSON.parse(readStateText(file)))
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return {}
    // Fail, because without its secret the node would join a public network of the same name.
    const message = `${file} cannot be read (${(cause as Error).message}): restore it from a backup, or delete it and join your private networks again`
    throw new NetworkError(NetworkErrorCode.file, message, { cause })
  }
}

export const NetworkErrorCode = {
  /** The name is not valid for a private network, or there is no such network. */
  name: 'ERR_NETWORK_NAME',
  /** The invitation is malformed or truncated. */
  text: 'ERR_NETWORK_TEXT',
  /** The file with the secrets cannot be read or written. */
  file: 'ERR_NETWORK_SECRETS'
} as const
export type NetworkErrorCode = (typeof NetworkErrorCode)[keyof typeof NetworkErrorCode]

/** A network cannot be created or joined. The message says what to do next. */
export class NetworkError extends errorsNamed<NetworkErrorCode>('NetworkError') {}
