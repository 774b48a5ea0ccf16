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

  /** Creates it at the first call. */
  async folder(): Promise<string> {
    if (this.#folder !== undefined) return this.#folder
    await makeFolder(this.parent, 0o700)
    await this.#removeAbandoned()
    this.#folder = await mkdtemp(join(this.parent, 'examples-'))
    // Ctrl+C at a question ends the process without unwinding.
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

  /** What killed commands have left. */
  async #removeAbandoned(): Promise<void> {
    for (const name of await readdir(this.parent)) {
      const path = join(this.parent, name)
      const found = await stat(path).catch(() => undefined)
      if (found !== undefined && found.mtimeMs < Date.now() - DAY_MS) await rm(path, { recursive: true, force: true })
    }
  }
}
