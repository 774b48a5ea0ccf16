/**
 * A pipe from a program into its log. Programs open their output again by name, as in `echo x > /dev/stdout`. That fails with
 * a file of root or with the sockets that Node calls pipes, and would truncate a file of their own.
 */
import { randomUUID } from 'node:crypto'
import { appendFileSync, closeSync, constants, openSync, readSync, rmSync } from 'node:fs'
import { Socket, type SocketConstructorOpts } from 'node:net'
import { join } from 'node:path'
import { run } from '../host/command.ts'
import { giveToJob } from '../host/user.ts'
import { openLog } from './child.ts'

const READ_BYTES = 64 * 1024
/** A program can enlarge its pipe to 1 MiB. What comes beyond that is from processes that outlive it. */
const MAX_READS = 16

export interface LogPipe {
  /** The descriptor for the program. The caller closes it, and the pipe ends with its last writer. */
  input: number
  /** Moves what the pipe holds into the log. Returns false if the log has lost something, as on a full disk. */
  flush: () => boolean
}

/** @param folder a folder of root, in which the pipe has a name for a moment */
export async function openLogPipe(logFile: string, folder: string, uid: number): Promise<LogPipe> {
  const path = join(folder, `pipe-${randomUUID()}`)
  await run(['mkfifo', '-m', '600', path])
  const opened: number[] = []
  const keep = (descriptor: number): number => {
    opened.push(descriptor)
    return descriptor
  }
  try {
    giveToJob(path, uid)
    const log = keep(openLog(logFile))
    const output = keep(openSync(path, constants.O_RDONLY | constants.O_NONBLOCK))
    return { input: keep(openSync(path, constants.O_WRONLY)), flush: copyToLog(output, log) }
  } catch (error) {
    opened.forEach(closeSync)
    throw error
  } finally {
    rmSync(path, { force: true })
  }
}

/** Copies until the pipe ends, and closes both descriptors. Nothing waits in memory, so `flush` keeps the order. */
export function copyToLog(pipe: number, log: number): LogPipe['flush'] {
  const buffer = Buffer.allocUnsafe(READ_BYTES)
  let isWhole = true
  const append = (bytes: number): boolean => {
    try {
      appendFileSync(log, buffer.subarray(0, bytes))
    } catch {
      isWhole = false
    }
    return true
  }
  const options = { fd: pipe, readable: true, writable: false, onread: { buffer, callback: append } }
  const socket = new Socket(options as SocketConstructorOpts)
  socket.on('error', () => {}).once('close', () => closeSync(log))
  socket.resume().unref()
  return () => {
    for (let reads = 0; reads < MAX_READS && !socket.destroyed; reads++) {
      const bytes = readWaiting(pipe, buffer)
      if (bytes === 0) break
      append(bytes)
    }
    return isWhole
  }
}

function readWaiting(pipe: number, buffer: Buffer): number {
  try {
    return readSync(pipe, buffer)
  } catch {
    // EAGAIN: it is empty, and still has a writer.
    return 0
  }
}
