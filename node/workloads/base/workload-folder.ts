/**
 * The folder of an entry. It has a file with the entry's state in JSON and, if the entry starts jobs of one program again and
 * again, `program.tar.zst` (the packed working directory) and `env.json` (the program's variables, with mode 0600).
 */
import { rmSync } from 'node:fs'
import { readdir, readFile, rename, rm, rmdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { syncToDisk } from '../../core/disk/sync.ts'
import type { PackedArchive, PackOptions } from '../../files/archive/pack.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import type { WorkloadKind } from './errors.ts'
import { StateFile } from './state-file.ts'

/** A name is also the name of the folder. */
export const PROGRAM_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$/

/** A packed working directory, and the variables of its program. */
export interface PackedProgram {
  archive: string
  env: Record<string, string>
}

const ARCHIVE = 'program.tar.zst'
const ENV = 'env.json'

export class WorkloadFolder<State> extends StateFile<State> {
  readonly dir: string

  constructor(dir: string, kind: WorkloadKind) {
    super(join(dir, `${kind}.json`), kind)
    this.dir = dir
  }

  /** Its name in `WorkloadCosts`. */
  get workload(): string {
    return `${this.kind}/${basename(this.dir)}`
  }

  /** The packed working directory. */
  get archive(): string {
    return join(this.dir, ARCHIVE)
  }

  override async read(): Promise<State | undefined> {
    await this.#finish()
    return await super.read()
  }

  async env(): Promise<Record<string, string>> {
    return JSON.parse(await readFile(join(this.dir, ENV), 'utf8')) as Record<string, string>
  }

  async program(): Promise<PackedProgram> {
    return { archive: this.archive, env: await this.env() }
  }

  /**
   * Packs a working directory and passes it to `use`, which can save it. If that fails, all is as before.
   * @throws ArchiveError
   */
  async pack(
    dir: string,
    options: Omit<PackOptions, 'into'>,
    use: (packed: PackedArchive) => Promise<void>
  ): Promise<Pick<PackedArchive, 'leftOut' | 'uploadWarnings'>> {
    const isNew = (await this.read()) === undefined
    // A crash may have left a part of an earlier entry with this name.
    if (isNew) await this.remove()
    await makeFolder(this.dir, 0o700)
    const into = join(this.dir, '.packed')
    try {
      const { packDirectory } = await import('../../files/archive/pack.ts')
      const packed = await packDirectory(dir, { ...options, into })
      await use(packed)
      return packed
    } catch (error) {
      if (isNew) await this.remove()
      throw error
    } finally {
      // At once, so that the request is answered before what it has started goes on.
      rmSync(into, { recursive: true, force: true })
    }
  }

  /** Saves the state, with its program if that has changed. A crash or a full disk leaves all as it was, or all new. */
  override async save(state: State, program?: PackedProgram): Promise<void> {
    if (program === undefined) return await super.save(state)
    const draft = `${this.#next}.new`
    await rm(draft, { recursive: true, force: true })
    await new StateFile(join(draft, basename(this.file)), this.kind).save(state)
    await new StateFile(join(draft, ENV), this.kind).save(program.env)
    await linkOrCopy(program.archive, join(draft, ARCHIVE))
    for (const path of [join(draft, ARCHIVE), draft]) await syncToDisk(path)
    await rename(draft, this.#next)
    await this.#finish()
    for (const path of [this.dir, dirname(this.dir)]) await syncToDisk(path)
  }

  /** Without its state, what a crash leaves of it does not count. */
  async remove(): Promise<void> {
    await rm(this.file, { force: true })
    // Otherwise a power cut could bring back an entry that was stopped. The folder may be gone already.
    await syncToDisk(this.dir).catch(() => {})
    await rm(this.dir, { recursive: true, force: true })
  }

  /** Has the files that belong together, from when all are complete until they are in place. */
  get #next(): string {
    return join(this.dir, '.next')
  }

  /** Puts the files of the last `save` in place, also if a crash has kept it from that. */
  async #finish(): Promise<void> {
    for (const name of await readdir(this.#next).catch(() => []))
      await rename(join(this.#next, name), join(this.dir, name)).catch((error: NodeJS.ErrnoException) => {
        // Somebody else who reads the entry was faster.
        if (error.code !== 'ENOENT') throw error
      })
    await rmdir(this.#next).catch(() => {})
  }
}
