/**
 * The closed networks that this node knows. Whoever has a network's secret is in it. So secrets lie in a file that only the owner
 * can read, and never in a command line or a variable, which other users or programs may see.
 */
import { createHash, randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ownValue } from '../../../protocol/own-value.ts'
import { NETWORK_NAME, NETWORK_NAME_IN_WORDS, OPEN_NETWORK, DEFAULT_NETWORK } from '../../../protocol/network/names.ts'
import { configFileOf, patchConfigFile, readConfigFile } from '../config/index.ts'
import { makeFolderSync } from '../disk/folder.ts'
import { errorsNamed } from '../../../protocol/errors.ts'
import { damageOf, keptCopyPath, readStateText, saveState } from '../disk/last-good.ts'
import { unconfirmedRecoveries } from '../disk/recoveries.ts'
import { SECRET_BYTES, Stored } from '../disk/secrets-file.ts'

export interface ClosedNetwork {
  secret: Uint8Array
  /** Where the invitation's writer could be reached: multiaddrs without a peer id. */
  addresses: string[]
}

/** @throws NetworkError */
export function checkClosedName(name: string): void {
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

/** Tells closed networks of one name apart, and gives nothing of the secret away. */
export function markOf(secret: Uint8Array): string {
  return createHash('sha256').update('mark').update(secret).digest('hex').slice(0, 6)
}

/** The closed network with this name, or undefined if the node has no secret for it. @throws NetworkError */
export function knownNetwork(dataDir: string, name: string): ClosedNetwork | undefined {
  const stored = read(fileIn(dataDir))
  const found = ownValue(stored, name)
  return found && { secret: Buffer.from(found.secret, 'base64url'), addresses: found.addresses }
}

/** Closed networks with their names. One that another of the same name has replaced is there as `lab@3f9a1c`. */
export function knownNetworks(dataDir: string): string[] {
  return Object.keys(read(fileIn(dataDir)))
}

/**
 * For the start of a node that has no secret for its network. Makes sure that no lost file is the reason.
 * It changes nothing, and gives the same answer before and after damaged files are recovered.
 * @throws NetworkError if the node would enter another network than it was in
 */
export function checkNotStray(dataDir: string, name: string): void {
  if (name === OPEN_NETWORK) return
  const file = fileIn(dataDir)
  const remains = [`${file}.damaged`].filter((path) => existsSync(path) || isLost(file))
  if (name === DEFAULT_NETWORK) {
    const settings = configFileOf(dataDir)
    const wasLost = isLost(settings) || unconfirmedRecoveries(dataDir)?.['config.json'] === 'lost'
    if (!wasLost || 'network' in readConfigFile(settings)) return
    const known = knownNetworks(dataDir)
    if (known.length === 0 && remains.length === 0) return
    const names = [...known, OPEN_NETWORK, DEFAULT_NETWORK].join(', ')
    const message = `${settings} was damaged and had no good copy, so this node does not know its network; choose one of ${names}: swarm join NAME`
    throw new NetworkError(NetworkErrorCode.file, message)
  }
  // Only a closed network has a folder of its own for its peers.
  const traces = [join(dataDir, `peers-${name}`)].filter((path) => existsSync(path)).concat(remains)
  if (traces.length === 0) return
  const copy = keptCopyPath(file)
  const restore = copy === undefined ? '' : `copy its last good copy ${copy} to ${file}, or `
  const message = `the secret of the network ${name} is missing because ${file} was damaged or deleted; ${restore}join it again with \`swarm join INVITATION\`, or, if it is not private, delete ${traces.join(' and ')}`
  throw new NetworkError(NetworkErrorCode.file, message)
}

function isLost(file: string): boolean {
  const damage = damageOf(file)
  return damage !== undefined && damage.copy === undefined
}

/**
 * Where the node remembers the peers of a network. Those of another one would not answer, and be forgotten for that. All networks
 * that a node could be in before there were closed ones share a folder.
 */
export function peersFolder(dataDir: string, name: string): string {
  const isOwn = name === OPEN_NETWORK || knownNetwork(dataDir, name) !== undefined
  return join(dataDir, isOwn ? `peers-${name}` : 'peers')
}

/**
 * Keeps the secret of a closed network. An earlier one with the same name stays known under its name and mark: it may be that of
 * another network, to which the user wants to return.
 * @throws NetworkError
 */
export function keepNetwork(dataDir: string, name: string, { secret, addresses }: ClosedNetwork): Kept {
  const file = fileIn(dataDir)
  const before = read(file)
  const earlier = knownNetwork(dataDir, name)
  const isReplaced = earlier !== undefined && markOf(earlier.secret) !== markOf(secret)
  const replaced = isReplaced ? `${name}@${markOf(earlier.secret)}` : undefined
  const next: Stored = { ...before, [name]: { secret: Buffer.from(secret).toString('base64url'), addresses } }
  if (replaced !== undefined) {
    for (const other of Object.keys(next)) if (other.startsWith(`${name}@`)) delete next[other]
    next[replaced] = before[name] as Stored[string]
  }
  write(file, next)
  return { replaced, undo: () => write(file, before) }
}

/** What has become of the file with the secrets. */
export interface Kept {
  /** Under which name the network is known from now on that had this name before. */
  replaced: string | undefined
  undo: () => void
}

/** Writes down in which network the node is from its next start on. Undefined: the one of its other settings. @throws NetworkError */
export function chooseNetwork(dataDir: string, network: string | undefined): void {
  const file = configFileOf(dataDir)
  writing(file, () => patchConfigFile(file, { network }))
}

function write(file: string, networks: Stored): void {
  writing(file, () => {
    makeFolderSync(dirname(file), 0o700)
    saveState(file, `${JSON.stringify(networks, null, 2)}\n`)
  })
}

function writing(file: string, work: () => void): void {
  try {
    work()
  } catch (cause) {
    const message = `nothing was changed, because ${file} cannot be written (${(cause as Error).message})`
    throw new NetworkError(NetworkErrorCode.file, message, { cause })
  }
}

function fileIn(dataDir: string): string {
  return join(dataDir, 'networks.json')
}

function read(file: string): Stored {
  try {
    return Stored.parse(JSON.parse(readStateText(file)))
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return {}
    // Without its secret, the node would enter a network of the same name that everybody can join.
    const message = `${file} cannot be read (${(cause as Error).message}): restore it from a backup, or delete it and join your private networks again`
    throw new NetworkError(NetworkErrorCode.file, message, { cause })
  }
}

export const NetworkErrorCode = {
  /** This is no name for a closed network, or there is no such network. */
  name: 'ERR_NETWORK_NAME',
  /** This is not a whole invitation to a network. */
  text: 'ERR_NETWORK_TEXT',
  /** The file with the secrets cannot be read or written. */
  file: 'ERR_NETWORK_SECRETS'
} as const
export type NetworkErrorCode = (typeof NetworkErrorCode)[keyof typeof NetworkErrorCode]

/** A network that cannot be made or entered. The message says what to do next. */
export class NetworkError extends errorsNamed<NetworkErrorCode>('NetworkError') {}
