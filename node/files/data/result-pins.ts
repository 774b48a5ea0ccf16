/**
 * Pins of results that did not exist at the submission. Each has a directory, named after the awaited job, among the
 * copies of the workload or job that reads the result.
 */
import { existsSync } from 'node:fs'
import { glob, readFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { unlessMissing } from '../../core/disk/missing.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { KeyedQueue } from '../../core/queues.ts'
import type { RequestedData } from './own-sets.ts'

export type Pin = Pick<RequestedData, 'listing' | 'copy'>

export class ResultPins {
  readonly #dataDir: string
  readonly #queues = new KeyedQueue()

  constructor(dataDir: string) {
    this.#dataDir = dataDir
  }

  /** Returns the dataset's `pinDir`. */
  async reserve(job: JobId, copiesDir: string): Promise<string> {
    await makeFolder(join(copiesDir, job), 0o700)
    return relative(this.#dataDir, join(copiesDir, job))
  }

  async reserved(): Promise<string[]> {
    const patterns = ['job-datasets/*/j-*', '{services,studies,maps,steps}/*/datasets/j-*']
    return await Array.fromAsync(glob(patterns, { cwd: this.#dataDir }))
  }

  /** Returns the stored pin, or else stores the one that `take` makes. Empty if its owner was removed. */
  async once(pinDir: string, take: (dir: string) => Promise<Pin>): Promise<Pin> {
    return await this.#queues.run(pinDir, async () => {
      const dir = join(this.#dataDir, pinDir)
      const file = join(dir, 'pin.json')
      const stored = await readFile(file, 'utf8').catch(unlessMissing)
      if (stored !== undefined) return JSON.parse(stored) as Pin
      const pin = existsSync(dir) ? await take(dir) : {}
      if (pin.listing !== undefined) await replaceFile(file, JSON.stringify(pin))
      return pin
    })
  }
}
