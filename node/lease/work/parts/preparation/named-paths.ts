/** Finds where a job names paths that its provider cannot give it. */
import { createReadStream } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join, relative } from 'node:path'

/** Tests for any of the paths as a whole, so not in `/mnt/home/ann` or `/home/anna`. It takes text read as Latin-1. */
function patternOf(paths: readonly string[]): RegExp {
  const escaped = paths.map((path) =>
    Buffer.from(path)
      .toString('latin1')
      .replaceAll(/[^\w/]/g, (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`)
  )
  return new RegExp(String.raw`(?:[^\w.~})-]|:-|\s-[A-Za-z])(?:${escaped.join('|')})[^\w.-]`)
}

export function namesPath(words: readonly string[], paths: readonly string[]): boolean {
  return patternOf(paths).test(Buffer.from(` ${words.join(' ')} `).toString('latin1'))
}

/** The first text file in `dir` that contains one of the paths. Links are not followed. */
export async function fileNamingPath(
  dir: string,
  paths: readonly string[],
  signal: AbortSignal
): Promise<string | undefined> {
  const pattern = patternOf(paths)
  const overlap = Math.max(...paths.map((path) => Buffer.byteLength(path))) + 4
  const hasPath = async (file: string): Promise<boolean> => {
    let text = ' '
    for await (const chunk of createReadStream(file, { encoding: 'latin1', signal }) as AsyncIterable<string>) {
      // Checkpoints and compiled files record where they were made, and programs do not go there.
      if (chunk.includes('\0')) return false
      text = text.slice(-overlap) + chunk
      if (pattern.test(text)) return true
    }
    return pattern.test(`${text.slice(-overlap)} `)
  }
  for (const entry of await readdir(dir, { recursive: true, withFileTypes: true }).catch(() => [])) {
    const file = join(entry.parentPath, entry.name)
    // A name that is not UTF-8 cannot be opened by this path.
    if (entry.isFile() && (await hasPath(file).catch(() => false))) return relative(dir, file)
    signal.throwIfAborted()
  }
  return undefined
}
