/**
 * The log file of a node without a terminal: `node.log` in its data folder, and the one before it as `node.log.1`. Standard
 * error of a node in the background is this file. One whose terminal is closed continues there.
 */
import { copyFileSync, fstatSync, openSync, rmSync, statSync, truncateSync, writeSync } from 'node:fs'
import { plainSink, type Sink } from '../terminal/output.ts'

/** A new file is begun at this size. */
const MAX_BYTES = 8 * 2 ** 20
/** The size is looked at whenever this much was written. */
const CHECK_BYTES = 64 * 1024

/** Standard error of a running node. */
export interface NodeOutput extends Sink {
  /** Whether the node was started with a file as its output, as `nohup` does it. The end of a terminal does not concern it. */
  readonly isFile: boolean
  /** Whether `moveToFile` was called. */
  readonly hasMoved: boolean
  /** Continues in the log file, because the terminal was closed. */
  moveToFile: () => void
}

/** @param file the node's log file, which is kept small if the output goes there */
export function nodeOutput(
  err: Sink,
  file: string,
  { maxBytes = MAX_BYTES, checkBytes = CHECK_BYTES } = {}
): NodeOutput {
  let target = err
  // Another file may have been chosen in a shell. That one is its user's.
  let isOwnFile = isSameFile(2, file)
  let hasMoved = false
  let unchecked = 0
  const write = (text: string | Uint8Array): void => {
    target.write(text)
    unchecked += text.length
    if (!isOwnFile || unchecked < checkBytes) return
    unchecked = 0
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
    isFile: isFile(2),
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

/** Appends to a file. What cannot be written is lost, for a full disk must not end the node. */
function fileSink(file: string): Sink {
  let fd: number | undefined
  return plainSink((text) => {
    try {
      fd ??= openSync(file, 'a', 0o600)
      writeSync(fd, typeof text === 'string' ? Buffer.from(text) : text)
    } catch {
      // Tried again with the next line.
    }
  })
}

/** The file is copied and emptied, because other processes and Node itself hold it open to append to it. */
function rotate(file: string, maxBytes: number): void {
  try {
    if (statSync(file).size <= maxBytes) return
    const before = `${file}.1`
    // Makes room first, in case the disk is full.
    rmSync(before, { force: true })
    try {
      copyFileSync(file, before)
    } finally {
      truncateSync(file)
    }
  } catch {
    // Looked at again after the next lines.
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
    const [open, named] = [fstatSync(fd), statSync(file)]
    return open.isFile() && open.ino === named.ino && open.dev === named.dev
  } catch {
    return false
  }
}
