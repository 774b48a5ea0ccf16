/** The working directories and map inputs of a pipeline's steps, as they were at its submission. */
import { readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { makeFolder } from '../../core/disk/folder.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'
import { digestOf } from '../base/reruns/identity.ts'
import type { Source } from '../maps/inputs/sources.ts'
import type { SavedStep } from './setup.ts'

export class StepPrograms {
  readonly #dir: string

  /** @param pipelineDir the pipeline's directory in the node's data */
  constructor(pipelineDir: string) {
    this.#dir = join(pipelineDir, 'programs')
  }

  archive(digest: string): string {
    return join(this.#dir, `${digest}.tar.zst`)
  }

  async addArchive(file: string, digest: string): Promise<void> {
    await makeFolder(this.#dir, 0o700)
    await moveIntoPlace(file, this.archive(digest))
  }

  /**
   * Stores a map's inputs in a separate file, because they can be too many to rewrite with each state change. Returns
   * the step's `inputList`.
   */
  async addInputs(sources: readonly Source[]): Promise<string> {
    const name = `${digestOf(sources)}.json`
    await replaceFile(join(this.#dir, name), JSON.stringify(sources))
    return name
  }

  async inputs({ inputList }: SavedStep): Promise<Source[] | undefined> {
    if (inputList === undefined) return undefined
    return JSON.parse(await readFile(join(this.#dir, inputList), 'utf8')) as Source[]
  }

  /** Deletes the files that none of these steps needs. */
  async prune(steps: readonly SavedStep[]): Promise<void> {
    const needed = steps.flatMap(({ archive, inputList = '' }) => [this.archive(archive), join(this.#dir, inputList)])
    for (const name of await readdir(this.#dir))
      if (!needed.includes(join(this.#dir, name))) await rm(join(this.#dir, name), { recursive: true, force: true })
  }
}
