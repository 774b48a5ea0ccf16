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
import { errorsNamed } from '../../../protocol/errors.ts'
import { damageOf, keptCopyPath, readStateText, saveState } from '../state/last-good.ts'
import { unconfirmedRecoveries } from '../state/recoveries.ts'
import { SECRET_BYTES, StoredNetworkSecrets } from '../state/secrets-file.ts'

export interface ClosedNetwork {
  secret: Uint8Array
  /** The inviter's addresses, as multiaddrs without a peer ID. */
  addresses: string[]
}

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

/** A short fingerprint that distinguishes private networks of the same name, without revealing the secret. */
export function networkFingerprintOf(secret: Uint8Array): string {
  return createHash('sha256').update('mark').update(secret).digest('hex').slice(0, 6)
}

/**
 * The private network with this name, or undefined if the node has no secret for it.
 * @throws NetworkError
 */
export function knownNetwork(dataDir: string, name: string): ClosedNetwork | undefined {
  const stored = readSecrets(secretsFile(dataDir))
  const found = ownValue(stored, name)
  return found && { secret: Buffer.from(found.secret, 'base64url'), addresses: found.addresses }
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
 * user wants to return to it.
 * @throws NetworkError
 */
export function saveNetworkSecret(
  dataDir: string,
  name: string,
  { secret, addresses }: ClosedNetwork
): SavedNetworkResult {
  const file = secretsFile(dataDir)
  const previousNetworks = readSecrets(file)
  const earlier = knownNetwork(dataDir, name)
  const isReplaced = earlier !== undefined && networkFingerprintOf(earlier.secret) !== networkFingerprintOf(secret)
  const replaced = isReplaced ? `${name}@${networkFingerprintOf(earlier.secret)}` : undefined
  const next: StoredNetworkSecrets = {
    ...previousNetworks,
    [name]: { ...entryWith(previousNetworks, secret), secret: Buffer.from(secret).toString('base64url'), addresses }
  }
  if (replaced !== undefined) {
    for (const other of Object.keys(next)) if (other.startsWith(`${name}@`)) delete next[other]
    next[replaced] = previousNetworks[name] as StoredNetworkSecrets[string]
  }
  writeSecrets(file, next)
  return { replaced, undo: () => writeSecrets(file, previousNetworks) }
}

/**
 * The name that the user agreed to show in a network's queue: empty after a no, and undefined without an answer.
 * Consent belongs to the secret, because another network may have the same name.
 * @throws NetworkError
 */
export function shownNameIn(dataDir: string, secret: Uint8Array): string | undefined {
  return entryWith(readSecrets(secretsFile(dataDir)), secret)?.shownName
}

/** @throws NetworkError */
export function saveShownName(dataDir: string, network: string, shownName: string): void {
  const file = secretsFile(dataDir)
  const networks = readSecrets(file)
  const entry = ownValue(networks, network)
  if (entry !== undefined) writeSecrets(file, { ...networks, [network]: { ...entry, shownName } })
}

function entryWith(networks: StoredNetworkSecrets, secret: Uint8Array): StoredNetworkSecrets[string] | undefined {
  return Object.values(networks).find((entry) => Buffer.from(entry.secret, 'base64url').equals(secret))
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
