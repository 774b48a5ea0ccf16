/** Manages the steps' result directories. Each is named after its step, and holds only the result of the latest run. */
import { existsSync } from 'node:fs'
import { mkdir, readdir, rename, rm, rmdir, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { StepPhase } from '../../../protocol/steps/order.ts'
import { RESULT_MARK } from '../../files/archive/git-ignored.ts'
import { LOG_NAME } from '../../files/transfer/job-files.ts'
import type { JobResult } from '../../jobs/job.ts'
import { ALL_RESULTS, backupPrefixOf } from '../maps/results/result-folder.ts'
import { WrittenFiles } from '../base/reruns/written-files.ts'
import type { SavedStep } from './setup.ts'

/**
 * Each step has a manifest of the files that were written for it. These special `owner` values mark the entries that
 * are not the program's files.
 */
const FOLDER_OWNER = 'folder'
const LOG_OWNER = 'log'
const LOG_PATTERN = /^log(-\d+)?\.txt$/

export class StepFolders {
  readonly #dir: string
  readonly #output: string

  /**
   * @param dir the pipeline's state directory in the node
   * @param output the result directory, with one subdirectory per step
   */
  constructor(dir: string, output: string) {
    this.#dir = dir
    this.#output = output
  }

  folderOf(step: string): string {
    return join(this.#output, step)
  }

  /**
   * The backup path prefix for a map step's earlier results. It is outside the step's own directory, which later steps
   * read.
   */
  backupPrefixFor(step: string): string {
    return `${backupPrefixOf(this.#output)}-${step}`
  }

  /** Records the files that were downloaded from a step's job. */
  async record(step: string, { log, providers }: JobResult): Promise<void> {
    const manifest = this.#manifestOf(step)
    manifest.files.clear()
    manifest.adopt(relative(this.#output, log), { owner: LOG_OWNER })
    for (const { folder } of providers) {
      if (folder === '' || !existsSync(folder)) continue
      manifest.adopt(relative(this.#output, folder), { owner: FOLDER_OWNER })
      for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
        const name = relative(this.#output, join(entry.parentPath, entry.name))
        manifest.adopt(name, entry.isDirectory() ? { owner: FOLDER_OWNER } : {})
      }
    }
    await manifest.save()
  }

  /**
   * Whether a job step's result is unmodified.
   * @param isNeeded whether it must be on this machine, and not only on its provider
   */
  async isIntact({ name, output, isOnlyAtProvider }: SavedStep, isNeeded: boolean): Promise<boolean> {
    // A result in another directory, such as NAME-2, means that NAME holds an outdated one.
    if (output !== this.folderOf(name) || (isNeeded && isOnlyAtProvider === true)) return false
    const manifest = this.#manifestOf(name)
    if (!manifest.isRecorded) {
      const entries = await readdir(output).catch(() => [])
      return !isNeeded || entries.some((entry) => entry !== LOG_NAME)
    }
    return [...manifest.files].every(
      ([file, { owner }]) =>
        owner === LOG_OWNER || (owner === FOLDER_OWNER ? manifest.isTaken(file) : manifest.isIntact(file))
    )
  }

  /**
   * Empties a job step's directory. Its last result is set aside until it has a new one, and files that the user has
   * changed are backed up.
   * @returns warnings
   */
  async clear({ name, output }: Pick<SavedStep, 'name' | 'output'>): Promise<string[]> {
    const manifest = this.#manifestOf(name)
    const folders = [...manifest.files].flatMap(([file, { owner }]) => (owner === FOLDER_OWNER ? file : []))
    // Otherwise these are the files of a run that failed since.
    if (!this.#asideOf(name).isRecorded) await this.#setAside(name, manifest)
    for (const [file, { owner }] of manifest.files) if (owner !== FOLDER_OWNER) await manifest.discard(file)
    for (const folder of folders.toSorted().toReversed())
      await rmdir(manifest.pathOf(folder)).catch(async () => {
        if (folder.split('/').length === 2) await manifest.moveToBackup(folder)
      })
    let { warnings } = manifest
    // Back up unrecorded results, such as those of a stopped job or of a removed pipeline.
    for (const folder of new Set([name, relative(this.#output, output ?? this.folderOf(name))]))
      for (const entry of await unrecordedIn(manifest.pathOf(folder))) {
        await manifest.moveToBackup(join(folder, entry))
        // The log of a lost attempt is worth keeping, but it is no result.
        if (!LOG_PATTERN.test(entry)) warnings = manifest.warnings
      }
    await rm(this.#manifestPath(name), { force: true })
    return warnings
  }

  /**
   * Call it when a job step has ended. If it is done, this deletes the result that `clear` has set aside.
   * @returns warnings
   */
  async finish({ name, phase }: SavedStep): Promise<string[]> {
    const aside = this.#asideOf(name)
    const folder = aside.pathOf('.')
    if (!aside.isRecorded) return []
    if (phase !== StepPhase.done) return [`the last result of ${name} is kept in ${folder}`]
    for (const file of aside.files.keys()) await aside.discard(file)
    await rm(aside.pathOf('.gitignore'), { force: true })
    await rmdir(folder).catch(() => {})
    await rm(this.#asidePath(name))
    return aside.warnings
  }

  async #setAside(step: string, manifest: WrittenFiles): Promise<void> {
    const files = [...manifest.files].filter(([file, { owner }]) => owner !== FOLDER_OWNER && manifest.isIntact(file))
    if (files.every(([, { owner }]) => owner === LOG_OWNER)) return
    const aside = this.#asideOf(step)
    for (const [file] of files) {
      // It is from a pipeline of this name that was removed.
      if (aside.isTaken(file)) await aside.moveToBackup(file)
      await mkdir(dirname(aside.pathOf(file)), { recursive: true })
      await rename(manifest.pathOf(file), aside.pathOf(file))
      aside.adopt(file)
    }
    await writeFile(aside.pathOf('.gitignore'), RESULT_MARK)
    await aside.save()
  }

  /**
   * Backs up the results of a step that is no longer in the pipeline, because it may only be commented out.
   * @returns warnings
   */
  async retire({ name, output, map }: SavedStep): Promise<string[]> {
    if (output === undefined) return []
    const manifest = this.#manifestOf(name)
    const folder = relative(this.#output, output)
    const recorded = [...manifest.files.keys()].filter((file) => file.split('/').length === 2)
    const jobEntries = manifest.isRecorded ? recorded : (await unrecordedIn(output)).map((entry) => join(folder, entry))
    for (const file of map === undefined ? jobEntries : ALL_RESULTS.map((one) => join(folder, one)))
      await manifest.moveToBackup(file)
    await rm(this.#manifestPath(name), { force: true })
    return manifest.warnings
  }

  #manifestOf(step: string): WrittenFiles {
    return new WrittenFiles({
      record: this.#manifestPath(step),
      folder: this.#output,
      earlier: backupPrefixOf(this.#output)
    })
  }

  #asideOf(step: string): WrittenFiles {
    const earlier = backupPrefixOf(this.#output)
    return new WrittenFiles({ record: this.#asidePath(step), folder: `${earlier}-of-${step}`, earlier })
  }

  #asidePath(step: string): string {
    return join(this.#dir, 'aside', step)
  }

  #manifestPath(step: string): string {
    return join(this.#dir, 'written', step)
  }
}

/**
 * The entries that a job may have left in a directory: its logs, and one subdirectory per provider. If there is no log,
 * no job has written there.
 */
async function unrecordedIn(folder: string): Promise<string[]> {
  if (!existsSync(join(folder, LOG_NAME))) return []
  const entries = await readdir(folder, { withFileTypes: true })
  return entries.filter((entry) => entry.isDirectory() || LOG_PATTERN.test(entry.name)).map(({ name }) => name)
}
