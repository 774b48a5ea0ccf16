/** Rewrites the files in workloads' directories. A damaged file stays as it is, and its workload reports it. */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type * as z from 'zod'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { parseState } from '../../core/state/parse.ts'

/** The directories of all workloads of one kind. */
export async function workloadDirs(root: string): Promise<string[]> {
  const names = await readdir(root).catch(() => [])
  return names.map((name) => join(root, name))
}

/**
 * Also converts the state of a save that a crash interrupted, which replaces the file when the workload opens.
 * @param convert changes the state in place. It has all stored fields, not only those of the schema
 * @returns the state that the workload will read
 */
export async function convertState<State>(
  dir: string,
  name: string,
  schema: z.ZodType<State>,
  convert: (state: State) => void
): Promise<State | undefined> {
  let latest: State | undefined
  for (const file of [join(dir, name), join(dir, '.next', name)]) {
    const bytes = await readFile(file).catch(() => undefined)
    const state = bytes && parseState<State>(bytes, schema)
    if (state === undefined) continue
    const before = JSON.stringify(state)
    convert(state)
    if (JSON.stringify(state) !== before) await replaceFile(file, `${JSON.stringify(state, undefined, 2)}\n`)
    latest = state
  }
  return latest
}

/** @param convert returns what replaces a line. It gets the lines that a workload replays, in order */
export async function convertJournal(dir: string, convert: (line: string, index: number) => string[]): Promise<void> {
  const file = join(dir, 'journal')
  const text = await readFile(file, 'utf8').catch(() => '')
  // A crash may have left an incomplete last line, whose action was never taken.
  const lines = text
    .split('\n')
    .slice(0, -1)
    .filter((line) => line !== '')
  const converted = lines.flatMap(convert)
  if (converted.join('\n') !== lines.join('\n')) await replaceFile(file, converted.map((line) => `${line}\n`).join(''))
}
