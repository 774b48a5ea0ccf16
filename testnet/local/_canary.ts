/** A secret that tests give to a job, and then search for in files, command lines and environments. */
import { randomBytes } from 'node:crypto'
import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { allPids, commandLine, identifyProcess } from '../../node/machine/privileged/host/process-table.ts'

/** Files are searched in chunks of this size. */
const CHUNK_BYTES = 1 << 20

/** One secret. Tests search for three parts of it, since a compressed file may contain only a part in plain text. */
export class Canary {
  readonly value: string
  readonly #parts: string[]

  constructor() {
    // Letters of both cases and digits: ten given ones in a row do not occur by chance.
    this.value = randomBytes(27).toString('base64').replaceAll(/[+/=]/g, 'q')
    this.#parts = [0, 1, 2].map((part) => this.value.slice(12 * part, 12 * part + 10))
  }

  isIn(text: string): boolean {
    return this.#parts.some((part) => text.includes(part))
  }

  /**
   * Paths below a folder whose name or content has the secret, sorted. Files that vanish during the search are
   * skipped.
   */
  files(folder: string): string[] {
    const found: string[] = []
    const walk = (path: string): void => {
      for (const entry of entries(path)) {
        const below = join(path, entry.name)
        if (entry.isDirectory()) walk(below)
        else if (entry.isFile() && this.isIn(entry.name)) found.push(below)
        else if (entry.isFile() && this.#inFile(below)) found.push(below)
      }
    }
    walk(folder)
    return found.sort()
  }

  #inFile(path: string): boolean {
    try {
      const file = openSync(path, 'r')
      try {
        const piece = Buffer.alloc(CHUNK_BYTES + 64)
        for (let at = 0; ; at += CHUNK_BYTES) {
          const length = readSync(file, piece, 0, piece.length, at)
          if (this.isIn(piece.subarray(0, length).toString('latin1'))) return true
          if (length < piece.length) return false
        }
      } finally {
        closeSync(file)
      }
    } catch {
      return false
    }
  }

  /** Processes of this host that have the secret in their command line. */
  commandLines(): string[] {
    return allPids()
      .filter((pid) => pid !== process.pid && commandLine(pid).some((word) => this.isIn(word)))
      .map((pid) => `${pid} ${commandLine(pid)[0]}`)
  }

  /** Ids of processes that have the secret in their environment. */
  environments(): number[] {
    return allPids().filter((pid) => {
      try {
        return (
          pid !== process.pid &&
          this.isIn(readFileSync(`/proc/${pid}/environ`, 'latin1')) &&
          identifyProcess(pid) !== undefined
        )
      } catch {
        return false
      }
    })
  }
}

function entries(path: string): ReturnType<typeof list> {
  try {
    return list(path)
  } catch {
    return []
  }
}

function list(path: string) {
  return readdirSync(path, { withFileTypes: true })
}
