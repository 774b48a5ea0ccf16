/** A node's identity: its Ed25519 key, the file that it is stored in, and the verification of signatures. */
import {
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  randomBytes,
  sign as signData,
  verify as verifyData
} from 'node:crypto'
import { chmodSync, linkSync, readFileSync, statSync, unlinkSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { privateKeyFromProtobuf, privateKeyFromRaw, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { isDamagedKey, PKCS8_HEADER } from '../../core/state/damage.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { RecentMap } from '../../core/recent-map.ts'
import { IdentityError, reasonOf } from './errors.ts'
import { syncToDiskSync } from '../../core/disk/sync.ts'

export interface Identity {
  readonly peer: PeerId
  readonly privateKey: Ed25519PrivateKey
  /** Signs synchronously; 64 bytes. */
  readonly sign: Sign
}

/** SubjectPublicKeyInfo header of an Ed25519 public key (RFC 8410). */
const SPKI_HEADER = Buffer.from('302a300506032b6570032100', 'hex')

function keyOfSeed(seed: Uint8Array): KeyObject {
  return createPrivateKey({ key: Buffer.concat([PKCS8_HEADER, seed]), format: 'der', type: 'pkcs8' })
}

function fromKey(privateKey: Ed25519PrivateKey): Identity {
  const key = keyOfSeed(privateKey.raw.subarray(0, 32))
  return {
    peer: peerIdFromPrivateKey(privateKey).toString(),
    privateKey,
    sign: (data) => new Uint8Array(signData(null, data, key))
  }
}

/** Creates an identity without storing it. The same seed of 32 bytes gives the same identity. */
export function createIdentity(seed: Uint8Array = randomBytes(32)): Identity {
  // libp2p would derive the key in JavaScript, and keep its tables (0.7 MiB) for as long as the node runs.
  const spki = createPublicKey(keyOfSeed(seed)).export({ format: 'der', type: 'spki' })
  return fromKey(privateKeyFromRaw(Buffer.concat([seed, spki.subarray(SPKI_HEADER.length)])) as Ed25519PrivateKey)
}

/**
 * Loads the key file, or creates it in libp2p's protobuf format with mode 0600. A synced temporary file is hard-linked
 * into place, so that two concurrent starts end up with the same key. Throws `IdentityError`.
 */
export function loadOrCreateIdentity(file: string): Identity {
  const existing = read(file)
  if (existing !== undefined) return existing
  const created = createIdentity()
  try {
    writeOnce(file, privateKeyToProtobuf(created.privateKey))
  } catch (cause) {
    throw new IdentityError(`cannot write the node's key to ${file}: ${reasonOf(cause)}`, { cause })
  }
  return read(file) ?? created
}

/**
 * Resets the key file to mode 0600 if other users have access, for example after a copy.
 * @returns a warning if the mode was changed
 */
export function restrictKeyFile(file: string): string | undefined {
  const { mode } = statSync(file)
  if ((mode & 0o077) === 0) return undefined
  chmodSync(file, 0o600)
  return `other users of this machine could read this node's key (${file}); its permissions are now restricted to you. If you do not trust them all: swarm key new`
}

function read(file: string): Identity | undefined {
  let bytes: Buffer
  try {
    bytes = readFileSync(file)
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw new IdentityError(`cannot read the node's key ${file}: ${reasonOf(cause)}`, { cause })
  }
  try {
    const key = privateKeyFromProtobuf(bytes)
    if (key.type !== 'Ed25519') throw new Error(`it has a key of type ${key.type}`)
    if (isDamagedKey(bytes)) throw new Error('it is damaged')
    return fromKey(key)
  } catch (cause) {
    const hint = 'restore it from a backup, or move it away to start as a new peer'
    throw new IdentityError(`${file} is not a node's key (${reasonOf(cause)}); ${hint}`, { cause })
  }
}

/** Writes the file, unless another process has already created it. The caller then reads that process's key. */
function writeOnce(file: string, bytes: Uint8Array): void {
  makeFolderSync(dirname(file), 0o700)
  const tempFile = `${file}.${process.pid}.${randomBytes(4).toString('hex')}`
  writeFileSync(tempFile, bytes, { flag: 'wx', mode: 0o600, flush: true })
  try {
    linkSync(tempFile, file)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  } finally {
    unlinkSync(tempFile)
  }
  syncToDiskSync(dirname(file))
}

/** Size of the cache of parsed public keys. Each takes about 1 KiB. */
const MAX_KEYS = 1024

/** A verifier with a small cache of keys, for `openEnvelope`. */
export function createVerify(): Verify {
  const keys = new RecentMap<PeerId, KeyObject>(MAX_KEYS)
  return (signer, data, signature) => {
    if (signature.length !== 64) return false
    const key = keys.get(signer) ?? keyOf(signer)
    if (key === undefined) return false
    keys.set(signer, key)
    return verifyData(null, data, key, signature)
  }
}

/** Parses a raw 32-byte Ed25519 public key. */
export function publicKeyOf(raw: Uint8Array): KeyObject {
  return createPublicKey({ key: Buffer.concat([SPKI_HEADER, raw]), format: 'der', type: 'spki' })
}

/** The public key in a peer id; undefined if the id has no Ed25519 key. */
function keyOf(peer: PeerId): KeyObject | undefined {
  try {
    const { publicKey } = peerIdFromString(peer)
    return publicKey?.type === 'Ed25519' ? publicKeyOf(publicKey.raw) : undefined
  } catch {
    return undefined
  }
}
