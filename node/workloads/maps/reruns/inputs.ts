/** Compares the inputs of a map with those of its last run. */
import { existsSync } from 'node:fs'
import { originalPath } from '../../../files/archive/ignore-files.ts'
import { stat } from 'node:fs/promises'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import { isLocalDataPath } from '../../../files/data/address.ts'
import { stampOf } from '../../../files/data/scan.ts'
import type { ProgramJob } from '../../base/program-job.ts'
import { type InputFile, inputFiles, type Source } from '../inputs/sources.ts'
import { isUrl } from '../../../files/buckets/address.ts'

/** Adds each file's digest. A file whose metadata is unchanged since `earlier` is not read again. */
export async function addDigests(sources: readonly Source[], earlier: readonly Source[] = []): Promise<void> {
  const earlierContent = new Map(inputFiles(earlier).map(({ path, content }) => [path, content]))
  for (const file of inputFiles(sources)) {
    const stamp = Object.values(stampOf(await stat(file.path, { bigint: true }))).join(' ')
    const cached = earlierContent.get(file.path)
    file.content = cached?.stamp === stamp ? cached : { digest: await digestOfFile(file.path), stamp }
  }
}

/** Serializes the inputs for comparison, without their files' timestamps. */
export function contentText(sources: readonly Source[]): string {
  return JSON.stringify(sources, (key, value: unknown) => (key === 'changedAt' || key === 'stamp' ? undefined : value))
}

interface Inputs {
  /** The input arguments as the user gave them. */
  inputs: readonly string[]
  sources: readonly Source[]
}

/**
 * Whether a command runs the same program on different inputs, such as February's data after January's, rather than
 * being a re-run. That is the case if it shares no input with the last run, or names new files instead of ones that
 * still exist.
 */
export function hasDifferentInputs(previous: Inputs, next: Inputs): boolean {
  const previousNames = namesIn(previous.sources)
  const nextNames = namesIn(next.sources)
  const isDisjoint =
    ![...nextNames].some((name) => previousNames.has(name)) && !haveCommonNumbers(previous.sources, next.sources)
  // The same pattern is a re-run, even if all of its files were replaced.
  if (isDisjoint && JSON.stringify(previous.inputs) !== JSON.stringify(next.inputs)) return true
  const isReplaced = ({ path }: InputFile): boolean => !nextNames.has(originalPath(path)) && existsSync(path)
  return [...nextNames].some((name) => !previousNames.has(name)) && inputFiles(previous.sources).some(isReplaced)
}

/** Whether a command has different arguments or datasets, such as `--month february` after `--month january`. */
export function hasOtherArguments(previous: ProgramJob, next: ProgramJob): boolean {
  const argumentsKey = ({ command, data = [] }: ProgramJob): string =>
    JSON.stringify([
      command,
      data.map(({ name, path = '' }) => [name, isLocalDataPath(path) || isUrl(path) ? originalPath(path) : ''])
    ])
  return argumentsKey(previous) !== argumentsKey(next)
}

function namesIn(sources: readonly Source[]): Set<string> {
  const words = sources.flatMap((source) => (source.type === 'words' ? source.words : []))
  return new Set([...words, ...inputFiles(sources).map(({ path }) => originalPath(path))])
}

function haveCommonNumbers(sources: readonly Source[], others: readonly Source[]): boolean {
  return sources.some(
    (a) => a.type === 'numbers' && others.some((b) => b.type === 'numbers' && a.first <= b.last && b.first <= a.last)
  )
}
