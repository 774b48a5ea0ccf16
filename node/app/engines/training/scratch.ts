/** The directory in which `swarm finetune` converts examples. It is needed only until the node has copied them. */
import { rmSync } from 'node:fs'
import { mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import { DAY_MS } from '../../format/units.ts'

export class Scratch implements Disposable {
  readonly parent: string
  #folder: string | undefined

  constructor(parent: string) {
    this.parent = parent
  }

  /** Returns the directory, creating it on the first call. */
  async folder(): Promise<string> {
    if (this.#folder !== undefined) return this.#folder
    await makeFolder(this.parent, 0o700)
    await this.#removeAbandoned()
    this.#folder = await mkdtemp(join(this.parent, 'examples-'))
    // Ctrl+C at a prompt exits the process without running disposers.
    process.once('exit', this.remove)
    return this.#folder
  }

  readonly remove = (): void => {
    process.off('exit', this.remove)
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true })
    this.#folder = undefined
  };

  [Symbol.dispose](): void {
    this.remove()
  }

  /** Removes directories older than a day, which killed commands have left behind. */
  async #removeAbandoned(): Promise<void> {
    for (const name of await readdir(this.parent)) {
      const path = join(this.parent, name)
      const stats = await stat(path).catch(() => undefined)
      if (stats !== undefined && stats.mtimeMs < Date.now() - DAY_MS) await rm(path, { recursive: true, force: true })
    }
  }
}
