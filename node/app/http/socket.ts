/** The path of a node's API socket, and how a node listens there so that other users can never connect. */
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

/** Longest path of a unix socket that all systems accept. With the closing zero, macOS has 104 bytes and Linux 108. */
const MAX_PATH_BYTES = 103

/** Room for the process id that a socket has in its name until it is ready. */
const SUFFIX_BYTES = 12

/** Another node answers at the socket. */
export class SocketTakenError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('SocketTakenError', 'ERR_NODE_RUNS', message, options)
  }
}

/** The folder for the socket belongs to another user. */
export class SocketFolderError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('SocketFolderError', 'ERR_SOCKET_FOLDER', message, options)
  }
}

/**
 * The path of the API socket for a data folder. That is `swarm.sock` in the folder. If this path is too long for the system,
 * it is a hash of the folder's path in a private folder below the system's temporary one.
 */
export function socketPath(dataDir: string): string {
  const path = join(resolve(dataDir), 'swarm.sock')
  if (Buffer.byteLength(path) + SUFFIX_BYTES <= MAX_PATH_BYTES) return path
  const digest = createHash('sha256').update(resolve(dataDir)).digest('hex').slice(0, 16)
  return join(privateFolder(), `${digest}.sock`)
}

/** This user's folder for sockets below the system's temporary one. Another user could have made it first. */
function privateFolder(): string {
  return join(tmpdir(), `swarm-${process.getuid?.() ?? 0}`)
}

/**
 * Whether something accepts connections at the socket. If not, the file is left from a node that has ended.
 * @throws SocketFolderError if another user made the folder that holds the socket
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
 * Listens at `path`. The socket gets another name first, loses the permissions of other users, and is then renamed. So there
 * is no moment in which another user could connect.
 * @param prepare called once the path is known to be free, before anybody can connect
 * @throws SocketTakenError if a node answers there; SocketFolderError if the folder belongs to another user
 */
export async function listenOn(server: Server, path: string, prepare?: () => void): Promise<void> {
  const fd = handover()?.apiFd
  // Root has bound the socket of a confined node, which needs no token.
  if (fd !== undefined) return void (await once(server.listen({ fd }), 'listening'))
  await makeOwnFolder(dirname(path))
  if (await isAlive(path)) throw new SocketTakenError(`a node is already running at ${path}`)
  prepare?.()
  const fresh = `${path}.${process.pid}`
  await rm(fresh, { force: true })
  const listening = Promise.withResolvers<void>()
  server.once('error', listening.reject)
  server.listen(fresh, listening.resolve)
  await listening.promise
  server.off('error', listening.reject)
  await chmod(fresh, 0o600)
  await rename(fresh, path)
}

export async function makeOwnFolder(folder: string): Promise<void> {
  await makeFolder(folder, 0o700)
  await checkOwner(folder)
}

/** Throws if the folder exists and belongs to another user. */
async function checkOwner(folder: string): Promise<void> {
  const self = process.getuid?.()
  const stats = await lstat(folder).catch(() => undefined)
  if (self === undefined || stats === undefined || stats.uid === self) return
  throw new SocketFolderError(
    `${folder} belongs to user ${stats.uid} and not to you (${self}): choose another directory with --data-dir`
  )
}
