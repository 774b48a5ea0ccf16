/**
 * A real pipe from a program to its log. Programs reopen their output by name, as in `echo x > /dev/stdout`. That fails
 * for a root-owned file and for the sockets that Node uses as pipes, and would truncate a file that the job owns.
 */
import { randomUUID } from 'node:crypto'
import { appendFileSync, closeSync, constants, openSync, readSync, rmSync } from 'node:fs'
import { Socket, type SocketConstructorOpts } from 'node:net'
import { join } from 'node:path'
import { run } from '../host/command.ts'
import { giveToJob } from '../host/user.ts'
import { openLog } from './child.ts'

const READ_BYTES = 64 * 1024
/** A program can enlarge its pipe to 1 MiB. Any data beyond that comes from processes that outlive it. */
const MAX_READS = 16

export interface LogPipe {
  /** The write end, for the program. The caller closes it, and the pipe ends when its last writer closes. */
  input: number
  /** Drains the pipe into the log. Returns false if any output was lost, as on a full disk. */
  flush: () => boolean
}

/**
 * Opens a pipe for each log, keyed by log file. One `mkfifo` creates them all, since each spawn blocks the node.
 * @param folder a root-owned folder for the temporary FIFO files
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
  const track = (descriptor: number): number => {
    opened.push(descriptor)
    return descriptor
  }
  try {
    giveToJob(path, uid)
    const log = track(openLog(logFile))
    const output = track(openSync(path, constants.O_RDONLY | constants.O_NONBLOCK))
    return { input: track(openSync(path, constants.O_WRONLY)), flush: copyToLog(output, log) }
  } catch (error) {
    opened.forEach(closeSync)
    throw error
  }
}

/** Copies until EOF, and closes both descriptors. Nothing is buffered in memory, so `flush` keeps the order. */
export function copyToLog(pipe: number, log: number): LogPipe['flush'] {
  const buffer = Buffer.allocUnsafe(READ_BYTES)
  let isComplete = true
  const append = (bytes: number): boolean => {
    try {
      appendFileSync(log, buffer.subarray(0, bytes))
    } catch {
      isComplete = false
    }
    return true
  }
  const options = { fd: pipe, readable: true, writable: false, onread: { buffer, callback: append } }
  const socket = new Socket(options as SocketConstructorOpts)
  socket.on('error', () => {}).once('close', () => closeSync(log))
  socket.resume().unref()
  return () => {
    for (let reads = 0; reads < MAX_READS && !socket.destroyed; reads++) {
      const bytes = readAvailable(pipe, buffer)
      if (bytes === 0) break
      append(bytes)
    }
    return isComplete
  }
}

function readAvailable(pipe: number, buffer: Buffer): number {
  try {
    return readSync(pipe, buffer)
  } catch {
    // EAGAIN: it is empty, and still has a writer.
    return 0
  }
}
