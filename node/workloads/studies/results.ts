/** Writes the results of a study: its plot, its tables and its best trial. */
import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { Backups } from '../../files/tree/backups.ts'
import { backupPrefixOf } from '../maps/results/result-folder.ts'
import { studyPlot } from './plot.ts'
import { studyCsv, studyMarkdown } from './tables.ts'
import type { StudyView } from './view.ts'
import { makeFolder } from '../../core/disk/folder.ts'

/** File timestamps can lag the system clock by this much. */
const MTIME_TOLERANCE_MS = 10

/**
 * Whether the study's final results were written. A missing directory counts as written, since the user has moved or
 * deleted it.
 */
export async function hasResults({ output, endedAt = 0 }: StudyView): Promise<boolean> {
  const [folder, file] = await Promise.all(
    [output, join(output, 'best.json')].map(async (path) => await stat(path).catch(() => undefined))
  )
  return folder === undefined || (file !== undefined && file.mtimeMs + MTIME_TOLERANCE_MS >= endedAt)
}

/** Moves a study's tables and its trials' files to a backup directory. Returns a note, if there were any. */
export async function moveResultsAside(output: string): Promise<string[]> {
  const backups = new Backups(output, backupPrefixOf(output))
  for (const name of ['trials', 'study.svg', 'trials.csv', 'study.md', 'best.json'])
    if (existsSync(join(output, name))) await backups.take(name)
  return backups.warnings
}

/** Writes `study.svg`, `trials.csv`, `study.md` and `best.json` to the study's folder. */
export async function writeResults(view: StudyView): Promise<void> {
  const best = view.trials.find(({ number }) => number === view.best)
  const files: Array<[string, string]> = [
    ['study.svg', studyPlot(view)],
    ['trials.csv', studyCsv(view)],
    ['study.md', studyMarkdown(view)],
    ['best.json', `${JSON.stringify(best ?? null, undefined, 2)}\n`]
  ]
  await makeFolder(view.output)
  for (const [name, text] of files) await replaceFile(join(view.output, name), text, { mode: 0o644 })
}
