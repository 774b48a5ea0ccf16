/** Reads and writes the JSON files of the table in `node-files.ts`, and applies their response to damage. */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { SwarmError } from '../../../protocol/errors.ts'
import { replaceFileSync } from '../disk/replace-file.ts'
import { bytesOf, goodCopyPath, saveState } from './last-good.ts'
import { rowOf, type StateRow, STATE } from './node-files.ts'
import { parseState } from './parse.ts'

/**
 * Returns undefined if the file is missing.
 * @param name its row in the table
 * @throws SwarmError if it is damaged and may not be reset: without its bans, a node would admit anybody
 */
export function readState<T>(file: string, name = basename(file)): T | undefined {
  const { schema, onDamage, replacement } = rowOf(name) ?? {}
  if (schema === undefined) throw new Error(`${name} has no schema in node-files.ts`)
  if (!existsSync(file)) return undefined
  if (onDamage === 'reset') return parseState<T>(bytesOf(file) ?? Buffer.alloc(0), schema()) ?? (replacement as T)
  const value = parseState<T>(readFileSync(file), schema())
  if (value !== undefined) return value
  const copy = goodCopyPath(file)
  const source = copy === undefined ? 'a backup, or move it away to start without it' : `its last good copy ${copy}`
  throw new SwarmError('StateError', 'ERR_PEOPLE_DAMAGED', `${file} is damaged: restore it from ${source}`)
}

/** Throws if the disk is full, and leaves the file unchanged. */
export function writeState(file: string, value: object): void {
  saveState(file, `${JSON.stringify(value, null, 2)}\n`)
}

/** The damaged files that have this response. Changes nothing. */
export function damagedFiles(dataDir: string, onDamage: 'refuse' | 'reset'): Array<StateRow & { file: string }> {
  return STATE.flatMap((row) => {
    if (row.onDamage !== onDamage || row.schema === undefined) return []
    const file = join(dataDir, row.name)
    const bytes = bytesOf(file)
    if (bytes === undefined || (row.traits.includes('unsynced') && bytes.every((byte) => byte === 0))) return []
    return parseState(bytes, row.schema()) === undefined ? { ...row, file } : []
  })
}

/** Call at startup. Returns a warning for each file. */
export function resetDamagedFiles(dataDir: string): string[] {
  return damagedFiles(dataDir, 'reset').map(({ file, replacement }) => {
    if (replacement === undefined) rmSync(file)
    else replaceFileSync(file, JSON.stringify(replacement))
    return `${file} was damaged, so it was reset; if this happens again, check the disk`
  })
}
