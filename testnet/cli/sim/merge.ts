/**
 * `sim merge PARTS…`: merges the partial results from several machines into one. A part is one shard of an experiment's
 * runs, and a cell is one combination of swept parameter values.
 */
import { join } from 'node:path'
import { UsageError } from '../../../node/app/command/errors.ts'
import { planExperiment, resultOf, tasksOf } from '../../experiment/experiment.ts'
import { runsIn } from '../../experiment/finished-runs.ts'
import { currentCodeVersion } from '../../experiment/manifest.ts'
import { type ManifestFile, readManifest } from '../../experiment/manifest-file.ts'
import { prepareOutFolder } from '../../experiment/out-folder.ts'
import { summaryTable } from '../../experiment/table.ts'
import { writeExperiment } from '../../report/write.ts'
import { runAction } from './action.ts'

/** Flags of `sim merge`. */
export interface MergeFlags {
  out?: string
  json?: true
}

/** The maximum number of missing runs that an error message lists. */
const MAX_LISTED_RUNS = 5

/** Runs the command. */
export function mergeParts(folders: readonly string[], flags: MergeFlags): Promise<void> {
  return runAction(flags.json, async ({ out, err, json }) => {
    const files = folders.map((folder) => readManifest(folder))
    const [first] = files as [ManifestFile]
    for (const [index, file] of files.entries()) assertSameExperiment(first, file, folders[index] as string)
    const { name } = first.manifest
    const experiment = planExperiment(
      { ...first.read, file: { ...first.read.file, name } },
      first.cells,
      first.manifest.seeds
    )
    const runs = runsIn(files.map(({ folder }) => folder))
    const missing = tasksOf(experiment).filter(
      ({ cell, seed }) => !runs.some((run) => run.cell === cell && run.seed === seed)
    )
    if (missing.length > 0) {
      const listed = missing.slice(0, MAX_LISTED_RUNS).map(({ cell, seed }) => `cell ${cell}, seed ${seed}`)
      throw new UsageError(
        `${missing.length} of ${tasksOf(experiment).length} runs are in none of these directories: ${listed.join('; ')}${missing.length > MAX_LISTED_RUNS ? '; …' : ''}`,
        'pass the directories of all parts, and rerun any part that was interrupted'
      )
    }
    const folder = await prepareOutFolder(flags.out ?? join('out', name))
    const wallMs = Math.max(...files.map(({ manifest }) => manifest.totals.wallMs))
    const merged = resultOf(experiment, runs, wallMs)
    for (const note of await writeExperiment(folder, experiment, merged)) err.line(note)
    if (json) out.line(JSON.stringify({ folder, wallMs, ...merged.summary }))
    else out.line(summaryTable(out, merged.summary))
    for (const warning of merged.summary.warnings) err.line(err.colors.yellow(`warning: ${warning}`))
    err.line(`${runs.length} runs of ${folders.length} parts; ${join(folder, 'report.html')}`)
  })
}

/** Throws unless both parts come from the same code, scenario and seeds. */
function assertSameExperiment({ manifest: first }: ManifestFile, { manifest }: ManifestFile, path: string): void {
  const { commit } = currentCodeVersion()
  if (manifest.code.commit !== commit)
    throw new UsageError(
      `${path} was created by commit ${manifest.code.commit}, and this is ${commit}`,
      'use the same version'
    )
  const key = ({ cells, seeds, data }: typeof first): string =>
    JSON.stringify([seeds, cells.map(({ sha256 }) => sha256), data.map(({ sha256 }) => sha256)])
  if (key(manifest) !== key(first))
    throw new UsageError(`${path} has a different scenario, sweep or seeds`, 'pass only parts of one experiment')
}
