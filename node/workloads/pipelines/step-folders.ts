/** The result folders of steps. A step has one folder, named like the step, and it holds the result of the latest run alone. */
import { existsSync } from 'node:fs'
import { readdir, rm, rmdir } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { LOG_NAME } from '../../files/transfer/job-files.ts'
import type { JobResult } from '../../jobs/job.ts'
import { ALL_RESULTS, earlierResultsOf } from '../maps/results/result-folder.ts'
import { WrittenFiles } from '../base/reruns/written-files.ts'
import type { SavedStep } from './setup.ts'

/** Stand for the owners of entries that are not files of the program. */
const FOLDER = 'folder'
const LOG = 'log'

export class StepFolders {
  readonly #dir: string
  readonly #output: string

  /** @param dir the folder of the pipeline in the node @param output the one with a folder for each step */
  constructor(dir: string, output: string) {
    this.#dir = dir
    this.#output = output
  }

  folderOf(step: string): string {
    return join(this.#output, step)
  }

  /** Where the map of a step moves earlier results. Not into its own folder, which later steps read. */
  earlierOf(step: string): string {
    return `${earlierResultsOf(this.#output)}-${step}`
  }

  /** Records what the job of a step has brought. */
  async record(step: string, { log, providers }: JobResult): Promise<void> {
    const written = this.#written(step)
    written.files.clear()
    written.adopt(relative(this.#output, log), { owner: LOG })
    for (const { folder } of providers) {
      if (folder === '' || !existsSync(folder)) continue
      written.adopt(relative(this.#output, folder), { owner: FOLDER })
      for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
        const name = relative(this.#output, join(entry.parentPath, entry.name))
        written.adopt(name, entry.isDirectory() ? { owner: FOLDER } : {})
      }
    }
    await written.save()
  }

  /**
   * Whether the result of a job step is still as its job left it.
   * @param isNeeded whether it has to be on this machine, and not only with its provider
   */
  async isIntact({ name, output, isOnlyAtProvider }: SavedStep, isNeeded: boolean): Promise<boolean> {
    // 0.3.0 wrote to NAME-2 and left an older result in NAME.
    if (output !== this.folderOf(name) || (isNeeded && isOnlyAtProvider === true)) return false
    const written = this.#written(name)
    if (!written.isRecorded) {
      const entries = await readdir(output).catch(() => [])
      return !isNeeded || entries.some((entry) => entry !== LOG_NAME)
    }
    return [...written.files].every(
      ([file, { owner }]) => owner === LOG || (owner === FOLDER ? written.isTaken(file) : written.isIntact(file))
    )
  }

  /** Deletes the last result of a job step, and moves aside what the user has changed in it. @returns warnings */
  async clear({ name, output }: Pick<SavedStep, 'name' | 'output'>): Promise<string[]> {
    const written = this.#written(name)
    const folders = [...written.files].flatMap(([file, { owner }]) => (owner === FOLDER ? file : []))
    for (const [file, { owner }] of written.files) if (owner !== FOLDER) await written.discard(file)
    for (const folder of folders.toSorted().toReversed())
      await rmdir(written.pathOf(folder)).catch(async () => {
        if (folder.split('/').length === 2) await written.moveAside(folder)
      })
    // Results without a record: of 0.3.0, of a job that was stopped, or of a pipeline that was removed.
    for (const folder of new Set([name, relative(this.#output, output ?? this.folderOf(name))]))
      for (const entry of await unrecordedIn(written.pathOf(folder))) await written.moveAside(join(folder, entry))
    await rm(this.#recordOf(name), { force: true })
    return written.warnings
  }

  /** Moves the results aside of a step that the pipeline no longer has. It may only be commented out. @returns warnings */
  async retire({ name, output, map }: SavedStep): Promise<string[]> {
    if (output === undefined) return []
    const written = this.#written(name)
    const folder = relative(this.#output, output)
    const recorded = [...written.files.keys()].filter((file) => file.split('/').length === 2)
    const ofJob = written.isRecorded ? recorded : (await unrecordedIn(output)).map((entry) => join(folder, entry))
    for (const file of map === undefined ? ofJob : ALL_RESULTS.map((one) => join(folder, one)))
      await written.moveAside(file)
    await rm(this.#recordOf(name), { force: true })
    return written.warnings
  }

  #written(step: string): WrittenFiles {
    return new WrittenFiles({
      record: this.#recordOf(step),
      folder: this.#output,
      earlier: earlierResultsOf(this.#output)
    })
  }

  #recordOf(step: string): string {
    return join(this.#dir, 'written', step)
  }
}

/** What a job may have left in a folder: its log, and a folder for each provider. Without a log, no job has written there. */
async function unrecordedIn(folder: string): Promise<string[]> {
  if (!existsSync(join(folder, LOG_NAME))) return []
  const entries = await readdir(folder, { withFileTypes: true })
  return entries.filter((entry) => entry.isDirectory() || /^log(-\d+)?\.txt$/.test(entry.name)).map(({ name }) => name)
}
