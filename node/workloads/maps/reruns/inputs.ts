/** Compares the inputs of a map with those of its last run. */
import { existsSync } from 'node:fs'
import { originalPath } from '../../../files/archive/ignore-files.ts'
import { stat } from 'node:fs/promises'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import { isPlace } from '../../../files/data/address.ts'
import { stampOf } from '../../../files/data/scan.ts'
import type { ProgramJob } from '../../base/program-job.ts'
import { type InputFile, inputFiles, type Source } from '../inputs/sources.ts'
import { isUrl } from '../../../files/buckets/address.ts'

/** Adds the digest of each file. One that has not been touched since `earlier` is not read again. */
export async function addDigests(sources: readonly Source[], earlier: readonly Source[] = []): Promise<void> {
  const known = new Map(inputFiles(earlier).map(({ path, content }) => [path, content]))
  for (const file of inputFiles(sources)) {
    const stamp = Object.values(stampOf(await stat(file.path, { bigint: true }))).join(' ')
    const before = known.get(file.path)
    file.content = before?.stamp === stamp ? before : { digest: await digestOfFile(file.path), stamp }
  }
}

/** The inputs as text, without the times of their files. */
export function contentText(sources: readonly Source[]): string {
  return JSON.stringify(sources, (key, value: unknown) => (key === 'changedAt' || key === 'stamp' ? undefined : value))
}

interface Inputs {
  /** As they were typed. */
  inputs: readonly string[]
  sources: readonly Source[]
}

/**
 * Whether a command is the same program for other work, such as February after January, and not a re-run: it shares no input
 * with the last one, or names new files in place of files that still exist.
 */
export function isOtherWork(before: Inputs, now: Inputs): boolean {
  const old = namesIn(before.sources)
  const current = namesIn(now.sources)
  const isDisjoint = ![...current].some((name) => old.has(name)) && !haveCommonNumbers(before.sources, now.sources)
  // The same pattern is a re-run, even if all of its files were replaced.
  if (isDisjoint && JSON.stringify(before.inputs) !== JSON.stringify(now.inputs)) return true
  const isReplaced = ({ path }: InputFile): boolean => !current.has(originalPath(path)) && existsSync(path)
  return [...current].some((name) => !old.has(name)) && inputFiles(before.sources).some(isReplaced)
}

/** Whether a command has other arguments or names other data sets, as `--month february` does after `--month january`. */
export function hasOtherArguments(before: ProgramJob, now: ProgramJob): boolean {
  const typed = ({ command, data = [] }: ProgramJob): string =>
    JSON.stringify([
      command,
      data.map(({ name, path = '' }) => [name, isPlace(path) || isUrl(path) ? originalPath(path) : ''])
    ])
  return typed(before) !== typed(now)
}

function namesIn(sources: readonly Source[]): Set<string> {
  const words = sources.flatMap((source) => (source.type === 'words' ? source.words : []))
  return new Set([...words, ...inputFiles(sources).map(({ path }) => originalPath(path))])
}

function haveCommonNumbers(some: readonly Source[], others: readonly Source[]): boolean {
  return some.some(
    (a) => a.type === 'numbers' && others.some((b) => b.type === 'numbers' && a.first <= b.last && b.first <= a.last)
  )
}
