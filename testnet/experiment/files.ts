/**
 * Reads the data files that a scenario names: matrices, coordinates, arrivals, traces. The manifest lists each with its
 * hash.
 */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { UsageError } from '../../node/app/command/errors.ts'
import { decodeText } from '../../node/core/disk/text-file.ts'
import { gunzipSync } from 'node:zlib'

/** A data file as the manifest lists it. */
export interface DataFile {
  /** The path as written in the scenario. */
  path: string
  bytes: number
  sha256: string
}

/**
 * Reads files relative to the scenario's folder, and records them in `read`. The `location` parameters say which
 * scenario field refers to the file, for error messages.
 */
export class Files {
  readonly read: DataFile[] = []
  readonly #folder: string

  constructor(folder: string) {
    this.#folder = folder
  }

  /** The absolute path of a file. */
  resolve(path: string): string {
    return resolve(this.#folder, path)
  }

  /** A file's text. @throws UsageError naming the field if the file cannot be read */
  text(path: string, location: string): string {
    let bytes: Buffer
    try {
      bytes = readFileSync(this.resolve(path))
    } catch (cause) {
      const { code } = cause as NodeJS.ErrnoException
      throw new UsageError(`${location}: ${this.resolve(path)} cannot be read (${code})`, 'check the path', {
        cause
      })
    }
    if (!this.read.some((file) => file.path === path))
      this.read.push({ path, bytes: bytes.length, sha256: createHash('sha256').update(bytes).digest('hex') })
    return decodeText(path.endsWith('.gz') ? decompressed(bytes, path) : bytes, path)
  }

  /**
   * Reads rows of numbers, separated by whitespace, commas or semicolons. `#` starts a comment.
   * @param width the required number of columns; by default that of the first row
   */
  rows(path: string, location: string, width?: number): number[][] {
    const rows: number[][] = []
    for (const [index, line] of this.text(path, location).split(/\r?\n/).entries()) {
      const tokens = line
        .replace(/#.*/, '')
        .split(/[\s,;]+/)
        .filter((word) => word !== '')
      if (tokens.length === 0) continue
      const row = tokens.map(Number)
      const where = `${path}, line ${index + 1}`
      const invalidIndex = row.findIndex((value) => !Number.isFinite(value) || value < 0)
      if (invalidIndex !== -1) throw new UsageError(`${where}: '${tokens[invalidIndex]}' is not a number of at least 0`)
      const expected = width ?? rows[0]?.length ?? row.length
      if (row.length !== expected) throw new UsageError(`${where}: ${row.length} values where ${expected} are expected`)
      rows.push(row)
    }
    if (rows.length === 0) throw new UsageError(`${location}: ${path} is empty`)
    return rows
  }
}

function decompressed(bytes: Buffer, path: string): Buffer {
  try {
    return gunzipSync(bytes)
  } catch (cause) {
    throw new UsageError(`${path} cannot be decompressed: ${(cause as Error).message}`, 'download it again', { cause })
  }
}
