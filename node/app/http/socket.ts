/** Locates a node's API socket, and listens on it so that other users can never connect. */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { chmod, lstat, rename, rm } from 'node:fs/promises'
import type { Server } from 'node:http'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { makeFolder } from '../../core/disk/folder.ts'
import { SwarmError } from '../../../protocol/errors.ts'
import { handover } from '../../machine/privileged/monitor/confined.ts'

/**
 * The longest Unix socket path that all systems accept. Including the terminating NUL, macOS allows 104 bytes and Linux
 * 108.
 */
const MAX_PATH_BYTES = 103

/** Space for the pid suffix that a socket's name has until it is ready. */
const SUFFIX_BYTES = 12

/** Another node is listening on the socket. */
export class SocketTakenError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('SocketTakenError', 'ERR_NODE_RUNS', message, options)
  }
}

/** The socket's directory belongs to another user. */
export class SocketFolderError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('SocketFolderError', 'ERR_SOCKET_FOLDER', message, options)
  }
}

/**
 * The API socket's path: `swarm.sock` in the data directory. If that path is too long, the socket is in a private
 * directory under the system's temp directory, named after a hash of the data directory.
 */
export function socketPath(dataDir: string): string {
  const path = join(resolve(dataDir), 'swarm.sock')
  if (Buffer.byteLength(path) + SUFFIX_BYTES <= MAX_PATH_BYTES) return path
  const digest = createHash('sha256').update(resolve(dataDir)).digest('hex').slice(0, 16)
  return join(privateFolder(), `${digest}.sock`)
}

/** This user's socket directory under the system's temp directory. Another user could have created it first. */
function privateFolder(): string {
  return join(tmpdir(), `swarm-${process.getuid?.() ?? 0}`)
}

/**
 * Whether the socket accepts connections. If not, it is missing or was left by a node that has exited.
 * @throws SocketFolderError if another user created the socket's directory
 */
export async function isAlive(path: string): Promise<boolean> {
  if (dirname(path) === privateFolder()) await checkOwner(privateFolder())
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const socket = connect(path)
  socket.on('connect', () => resolve(true))
  socket.on('error', () => resolve(false))
  return await promise.finally(() => socket.destroy())
}

/**
 * Listens at `path`. The socket is bound under a temporary name, restricted to mode 0600, and then renamed, so that
 * other users never have a chance to connect.
 * @param prepare called once the path is known to be free, before anyone can connect
 * @throws SocketTakenError if another node is listening there; SocketFolderError if the directory belongs to another
 * user
 */
export async function listenOn(server: Server, path: string, prepare?: () => void): Promise<void> {
  const fd = handover()?.apiFd
  // A confined node inherits a socket that root has bound, and needs no token.
  if (fd !== undefined) return void (await once(server.listen({ fd }), 'listening'))
  await makeOwnFolder(dirname(path))
  if (await isAlive(path)) throw new SocketTakenError(`a node is already running at ${path}`)
  prepare?.()
  const temporaryPath = `${path}.${process.pid}`
  await rm(temporaryPath, { force: true })
  const listening = Promise.withResolvers<void>()
  server.once('error', listening.reject)
  server.listen(temporaryPath, listening.resolve)
  await listening.promise
  server.off('error', listening.reject)
  await chmod(temporaryPath, 0o600)
  await rename(temporaryPath, path)
}

/** Creates a directory with mode 0700, and throws if it belongs to another user. */
export async function makeOwnFolder(folder: string): Promise<void> {
  await makeFolder(folder, 0o700)
  await checkOwner(folder)
}

/** Throws if the folder exists and belongs to another user. */
async function checkOwner(folder: string): Promise<void> {
  const ownUid = process.getuid?.()
  const stats = await lstat(folder).catch(() => undefined)
  if (ownUid === undefined || stats === undefined || stats.uid === ownUid) return
  throw new SocketFolderError(
    `${folder} belongs to user ${stats.uid} and not to you (${ownUid}): choose another directory with --data-dir`
  )
}
