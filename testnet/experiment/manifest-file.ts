/** Reads a `manifest.json`, so that its runs can be repeated. */
import { hash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { UsageError } from '../../node/app/command/errors.ts'
import type { Cell } from './cells.ts'
import type { DataFile } from './files.ts'
import { copyPath, withCopies } from './inputs.ts'
import { currentCodeVersion, folderOf, type Manifest, MANIFEST_FORMAT } from './manifest.ts'
import type { ParsedScenario } from './read.ts'
import { fieldPath } from './resolve.ts'
import { ScenarioSchema } from './schema.ts'
import { readResultFile } from './result-file.ts'

/** A manifest with its folder, and the scenario and sweep cells needed to repeat its runs. */
export interface ManifestFile {
  manifest: Manifest
  folder: string
  /** The parsed scenario file. */
  read: ParsedScenario
  cells: Cell[]
  /** The scenario's data files, with their current paths. */
  data: DataFile[]
}

/**
 * Reads a manifest.
 * @param path the file, or its directory
 * @throws UsageError
 */
export function readManifest(path: string): ManifestFile {
  const { file, content: manifest } = readResultFile<Manifest>(path, 'manifest', MANIFEST_FORMAT)
  const { copy = '' } = manifest.scenario
  const copiesDir = join(dirname(resolve(file)), copy)
  const hasCopies = copy !== '' && existsSync(copiesDir)
  const originalFolder = folderOf(manifest)
  const cells = manifest.cells.map(({ cell, parameters, file: content }): Cell => {
    // Scenarios up to 0.9.0 could have `revision: current`, which is how all of them run now.
    const { revision: _, ...fields } = content as typeof content & { revision?: 'current' }
    const checked = ScenarioSchema.safeParse(fields)
    if (checked.success)
      return { index: cell, parameters, file: hasCopies ? withCopies(checked.data, originalFolder) : checked.data }
    const refused = checked.error.issues.flatMap((issue) =>
      issue.code === 'unrecognized_keys'
        ? issue.keys.map((key) => [...issue.path, key].join('.'))
        : issue.path.join('.')
    )
    throw new UsageError(
      `${file}: the scenario of cell ${cell} cannot be read by this version: it does not accept ${refused.join(', ')}`,
      `check out commit ${manifest.code.commit}, which made it`
    )
  })
  const [first] = cells
  if (first === undefined) throw new UsageError(`${file} has no cells`)
  const folder = hasCopies ? copiesDir : originalFolder
  const read = { path: manifest.scenario.path, folder, file: first.file, at: fieldPath }
  const data = manifest.data.map((each) => ({
    ...each,
    path: hasCopies ? copyPath(each.path, originalFolder) : each.path
  }))
  return { manifest, folder: dirname(resolve(file)), read, cells, data }
}

/** A note for a result that another commit made, since only that commit is sure to repeat it. */
export function otherCommitNote({ code: { commit } }: Manifest): string | undefined {
  if (commit === currentCodeVersion().commit) return undefined
  return `this result was made by commit ${commit}, and hashes hold for one commit: if they differ, check it out`
}

/** Returns one message for each data file that is missing or has changed since the manifest was written. */
export function changedData({ data, read }: ManifestFile): string[] {
  return data.flatMap(({ path, sha256: expected }) => {
    const file = resolve(read.folder, path)
    if (!existsSync(file)) return [`${file} does not exist`]
    return hash('sha256', readFileSync(file)) === expected ? [] : [`${file} has changed`]
  })
}
