/** Reads back the JSON files that `sim run` writes: `manifest.json` and `summary.json`. */
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { UsageError } from '../../node/app/command/errors.ts'
import { readTextFile } from '../../node/core/disk/text-file.ts'

/** What all these files have in common. */
interface ResultContent {
  format: string
}

/**
 * Reads a result file.
 * @param path the file, or its directory
 * @throws UsageError if the file is missing or has a different format
 */
export function readResultFile<T extends ResultContent>(
  path: string,
  name: 'manifest' | 'summary',
  format: T['format']
): { file: string; content: T } {
  const file = existsSync(path) && statSync(path).isDirectory() ? join(path, `${name}.json`) : path
  let content: ResultContent
  try {
    content = JSON.parse(readTextFile(file)) as ResultContent
  } catch (cause) {
    throw new UsageError(
      `${file} is not a valid ${name}: ${(cause as Error).message}`,
      'pass a directory that `sim run` wrote',
      {
        cause
      }
    )
  }
  if (content.format !== format) throw new UsageError(`${file} is not a valid ${name} of format ${format}`)
  return { file, content: content as T }
}
