/** The rows of several jobs may arrive in any order, so two versions of a table may share only its header. */
import fs from 'node:fs'
import { nativePath } from './disk.ts'

const MAX_HEADER_BYTES = 64 << 10

/** The length of a file's first line, or `sizeBytes` if it has none that is shorter. */
export function headerBytesOf(file: string, sizeBytes: number): number {
  const start = Buffer.alloc(Math.min(sizeBytes, MAX_HEADER_BYTES))
  const fd = fs.openSync(nativePath(file), 'r')
  try {
    return start.subarray(0, fs.readSync(fd, start)).indexOf('\n') + 1 || sizeBytes
  } finally {
    fs.closeSync(fd)
  }
}
