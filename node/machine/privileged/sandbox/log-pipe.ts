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

/**
 * Opens a pipe for each log, and returns them by log. One `mkfifo` makes all, since each spawn stops the node.
 * @param folder a folder of root, in which the pipes have names for a moment
 */
export async function openLogPipes(logFiles: string[], folder: string, uid: number): Promise<Map<string, LogPipe>> {
  const paths = new Map(logFiles.map((file) => [file, join(folder, `pipe-${randomUUID()}`)]))
  const pipes = new Map<string, LogPipe>()
  try {
    if (paths.size > 0) await run(['mkfifo', '-m', '600', ...paths.values()])
    for (const [file, path] of paths) pipes.set(file, openLogPipe(file, path, uid))
    return pipes
  } catch (error) {
    for (const { input } of pipes.values()) closeSync(input)
    throw error
  } finally {
    for (const path of paths.values()) rmSync(path, { force: true })
  }
}

function openLogPipe(logFile: string, path: string, uid: number): LogPipe {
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
