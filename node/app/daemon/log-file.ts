/**
 * The log file of a node without a terminal: `node.log` in its data directory, rotated to `node.log.1`. It is the
 * stderr of a background node. A foreground node switches to it when its terminal closes.
 */
import { copyFileSync, fstatSync, openSync, rmSync, statSync, truncateSync, writeSync } from 'node:fs'
import { plainSink, type Sink } from '../terminal/output.ts'

/** The log is rotated at this size. */
const MAX_BYTES = 8 * 2 ** 20
/** The number of bytes written between size checks. */
const CHECK_BYTES = 64 * 1024

/** Standard error of a running node. */
export interface NodeOutput extends Sink {
  /** Whether stderr was a file from the start, as under `nohup`. Such a node ignores SIGHUP. */
  readonly isFile: boolean
  /** Whether `moveToFile` was called. */
  readonly hasMoved: boolean
  /** Switches to the log file after the terminal has closed. */
  moveToFile: () => void
}

export type StderrKind = 'log' | 'file' | 'other'

/** Whether stderr is the node's log, another file, or something like a terminal. */
export function stderrKind(logFile: string): StderrKind {
  if (isSameFile(2, logFile)) return 'log'
  return isFile(2) ? 'file' : 'other'
}

/** @param file the node's log file, which is rotated if the output goes there */
export function nodeOutput(
  err: Sink,
  file: string,
  { maxBytes = MAX_BYTES, checkBytes = CHECK_BYTES, stderrIs = stderrKind(file) } = {}
): NodeOutput {
  let target = err
  // If the user redirected stderr to another file, that file is not ours to rotate.
  let isOwnFile = stderrIs === 'log'
  let hasMoved = false
  let uncheckedBytes = 0
  const write = (text: string | Uint8Array): void => {
    target.write(text)
    uncheckedBytes += text.length
    if (!isOwnFile || uncheckedBytes < checkBytes) return
    uncheckedBytes = 0
    rotate(file, maxBytes)
  }
  if (isOwnFile) rotate(file, maxBytes)
  return {
    write,
    line: (text = '') => write(`${text}\n`),
    get colors() {
      return target.colors
    },
    get isTerminal() {
      return target.isTerminal
    },
    get width() {
      return target.width
    },
    isFile: stderrIs !== 'other',
    get hasMoved() {
      return hasMoved
    },
    moveToFile() {
      if (hasMoved) return
      target = fileSink(file)
      hasMoved = isOwnFile = true
    }
  }
}

/** Appends to a file. Failed writes are dropped, because a full disk must not stop the node. */
function fileSink(file: string): Sink {
  let fd: number | undefined
  return plainSink((text) => {
    try {
      fd ??= openSync(file, 'a', 0o600)
      writeSync(fd, typeof text === 'string' ? Buffer.from(text) : text)
    } catch {
      // The next write tries again.
    }
  })
}

/** Copies and truncates instead of renaming, because this process and others hold the file open for appending. */
function rotate(file: string, maxBytes: number): void {
  try {
    if (statSync(file).size <= maxBytes) return
    const rotatedFile = `${file}.1`
    // Free the disk space first, in case the disk is full.
    rmSync(rotatedFile, { force: true })
    try {
      copyFileSync(file, rotatedFile)
    } finally {
      truncateSync(file)
    }
  } catch {
    // The next size check tries again.
  }
}

function isFile(fd: number): boolean {
  try {
    return fstatSync(fd).isFile()
  } catch {
    return false
  }
}

function isSameFile(fd: number, file: string): boolean {
  try {
    const fdStats = fstatSync(fd)
    const fileStats = statSync(file)
    return fdStats.isFile() && fdStats.ino === fileStats.ino && fdStats.dev === fileStats.dev
  } catch {
    return false
  }
}
