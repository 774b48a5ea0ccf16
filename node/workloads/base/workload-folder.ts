/**
 * A workload's directory. It contains the workload's state as JSON. If the workload starts the same program repeatedly,
 * it also contains `program.tar.zst` (the packed working directory) and `env.json` (the environment variables, with
 * mode 0600).
 */
import { rmSync } from 'node:fs'
import { readdir, readFile, rename, rm, rmdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import type { RequestedData } from '../../files/data/own-sets.ts'
import { syncToDisk } from '../../core/disk/sync.ts'
import type { PackedArchive, PackOptions } from '../../files/archive/pack.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import { removalHint, type WorkloadKind } from './errors.ts'
import { StateFile } from './state-file.ts'

/** The syntax of a workload's name, which is also the name of its directory. */
export const WORKLOAD_NAME_PATTERN = /^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$/

/** A packed working directory, and the program's environment variables. */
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
    this.damageHint = removalHint(kind, basename(dir))
  }

  /** The workload's key in `WorkloadCosts`. */
  get workload(): string {
    return `${this.kind}/${basename(this.dir)}`
  }

  /** The packed working directory. */
  get archive(): string {
    return join(this.dir, ARCHIVE)
  }

  /** The last version of a service that served requests, while an update may still be rolled back. */
  get rollback(): WorkloadFolder<State> {
    return new WorkloadFolder(join(this.dir, 'earlier'), this.kind)
  }

  /** The copies of its small datasets. */
  get copiesDir(): string {
    return join(this.dir, 'datasets')
  }

  /** Deletes the copies that no saved job refers to. No submission may be in progress. */
  async pruneCopies(): Promise<void> {
    const used = new Set(copiesIn([await this.rollback.read(), await this.read()]))
    for (const name of await readdir(this.copiesDir))
      if (!used.has(name)) await rm(join(this.copiesDir, name), { recursive: true, force: true })
  }

  async datasets(): Promise<RequestedData[]> {
    return datasetsIn(await this.read())
  }

  override async read(): Promise<State | undefined> {
    await this.#commitStaged()
    return await super.read()
  }

  async env(): Promise<Record<string, string>> {
    return JSON.parse(await readFile(join(this.dir, ENV), 'utf8')) as Record<string, string>
  }

  async program(): Promise<PackedProgram> {
    return { archive: this.archive, env: await this.env() }
  }

  /**
   * Packs a working directory and passes it to `use`, which can save it. On failure, nothing is changed.
   * @throws ArchiveError
   */
  async pack(
    dir: string,
    options: Omit<PackOptions, 'into'>,
    use: (packed: PackedArchive) => Promise<void>
  ): Promise<Pick<PackedArchive, 'leftOut' | 'uploadWarnings'>> {
    const isNew = (await this.read()) === undefined
    // A crash may have left files of an earlier workload with this name.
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
      // Synchronous, so that the response is sent before the work that the request started continues.
      rmSync(into, { recursive: true, force: true })
    }
  }

  /** Saves the state, and its program if that has changed. The update is atomic, even on a crash or a full disk. */
  override async save(state: State, program?: PackedProgram): Promise<void> {
    if (program === undefined) return await super.save(state)
    const draft = `${this.#stagingDir}.new`
    await rm(draft, { recursive: true, force: true })
    await new StateFile(join(draft, basename(this.file)), this.kind).save(state)
    await new StateFile(join(draft, ENV), this.kind).save(program.env)
    await linkOrCopy(program.archive, join(draft, ARCHIVE))
    for (const path of [join(draft, ARCHIVE), draft]) await syncToDisk(path)
    await rename(draft, this.#stagingDir)
    await this.#commitStaged()
    for (const path of [this.dir, dirname(this.dir)]) await syncToDisk(path)
  }

  /** Deletes the state file first, because a directory without one is ignored if a crash interrupts the removal. */
  async remove(): Promise<void> {
    await rm(this.file, { recursive: true, force: true })
    // Without the sync, a power loss could bring back a stopped workload. The directory may already be gone.
    await syncToDisk(this.dir).catch(() => {})
    await rm(this.dir, { recursive: true, force: true })
  }

  /** The staging directory. It holds the complete files of one `save` until they are moved into place. */
  get #stagingDir(): string {
    return join(this.dir, '.next')
  }

  /** Moves the staged files into place. This also completes a `save` that a crash interrupted. */
  async #commitStaged(): Promise<void> {
    for (const name of await readdir(this.#stagingDir).catch(() => []))
      await rename(join(this.#stagingDir, name), join(this.dir, name)).catch((error: NodeJS.ErrnoException) => {
        // A concurrent reader has already moved the file.
        if (error.code !== 'ENOENT') throw error
      })
    await rmdir(this.#stagingDir).catch(() => {})
  }
}

/** The names of the copies of all datasets in a state, wherever its kind of workload keeps its jobs. */
function copiesIn(state: unknown): string[] {
  if (typeof state !== 'object' || state === null) return []
  return Object.entries(state).flatMap(([key, value]) =>
    (key === 'copy' || key === 'pinDir') && typeof value === 'string' ? basename(value) : copiesIn(value)
  )
}

function datasetsIn(state: unknown): RequestedData[] {
  if (typeof state !== 'object' || state === null) return []
  return Object.entries(state).flatMap(([key, value]) =>
    key === 'data' && Array.isArray(value) ? (value as RequestedData[]) : datasetsIn(value)
  )
}
