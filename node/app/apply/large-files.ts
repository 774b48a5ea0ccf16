/**
 * A large file that cannot be cloned moves from the result into the project, and leaves a link behind. The result gets
 * it back when an apply or an undo replaces it, so that the link never leads to another job's file.
 */
import fs, { type Stats } from 'node:fs'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { isNodeWritten } from '../../core/disk/node-written.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { syncToDisk } from '../../core/disk/sync.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { hasLinkAbove, readChunks, statOf, targetOf, withPinnedFolder } from '../../files/tree/disk.ts'
import { createFile, removeLeftover, setTime } from '../../files/tree/writer.ts'
import { recordsFolder } from './record.ts'

export const LARGE_BYTES = 64 << 20
/** An entry that takes over the rights of another has this mode until then. */
export const PRIVATE_MODE = 0o600
const TEMPORARY_NAME = '.swarm-apply-large'

const MovedSchema = z.object({ from: z.string(), version: z.string(), mode: z.number(), mtimeMs: z.number() })

/** A file of a result, as it was before it moved. */
export type Moved = z.infer<typeof MovedSchema>

/** Both are keyed by the path in the project. `saved` has the one earlier version that is kept for undoing. */
const StateSchema = z.object({ moved: z.record(z.string(), MovedSchema), saved: z.record(z.string(), z.string()) })

export function isLarge(info: Stats | undefined): info is Stats {
  return info?.isFile() === true && info.size >= LARGE_BYTES
}

/** This outlives the journals, as the links do. Change it only under their lock. */
export class LargeFiles {
  readonly #file: string
  readonly #moved: Map<string, Moved>
  readonly #saved: Map<string, string>

  constructor(dataDir: string) {
    this.#file = join(recordsFolder(dataDir), 'large-files.json')
    const { moved = {}, saved = {} } = StateSchema.safeParse(readJsonSync(this.#file)).data ?? {}
    this.#moved = new Map(Object.entries(moved))
    this.#saved = new Map(Object.entries(saved).filter(([, file]) => statOf(file) !== undefined))
  }

  /** The file that this entry of a result stands for, if it is a link that an apply has left. */
  movedFrom(from: string): Moved | undefined {
    const moved = statOf(from)?.isSymbolicLink() === true ? this.#moved.get(targetOf(from)) : undefined
    return moved?.from === from ? moved : undefined
  }

  /** The file of a result whose link leads to this path. */
  movedTo(path: string): Moved | undefined {
    const moved = this.#moved.get(path)
    return moved !== undefined && this.movedFrom(moved.from) === moved ? moved : undefined
  }

  /**
   * Call it before `path`, which has this version, is changed. Resolves with whether a result now has the file.
   * @param isReplaced false if the project goes on with the same file, so that the result needs a copy
   */
  async giveBack(path: string, version: string, isReplaced = true): Promise<boolean> {
    const moved = this.movedTo(path)
    if (moved === undefined) return false
    await replaceInResult(moved.from, async (temporary) => {
      if (moved.version !== version) return fs.symlinkSync(bytesOf(`${path} (overwritten)`), bytesOf(temporary))
      if (isReplaced && !isNodeWritten(moved.from) && tryLink(path, temporary)) return
      await copy(path, createFile(temporary, moved.mode))
      setTime(temporary, moved.mtimeMs)
    })
    return moved.version === version
  }

  /** Replaces each file of a result with a link to the path that now has it. */
  async leaveLinks(moves: ReadonlyMap<string, Moved>): Promise<void> {
    for (const path of this.#moved.keys()) if (this.movedTo(path) === undefined) this.#moved.delete(path)
    for (const [path, moved] of moves) this.#moved.set(path, moved)
    await this.#store()
    for (const [path, { from }] of moves)
      await replaceInResult(from, (temporary) => {
        fs.symlinkSync(bytesOf(path), bytesOf(temporary))
        // By this, a job that reads the result notices that the file has been overwritten.
        setTime(temporary, statOf(path)?.mtimeMs)
      }).catch(() => {
        // The result keeps its file.
      })
  }

  /** Deletes the version of `path` that was saved before this one. */
  async keepOnly(path: string, saved: string): Promise<void> {
    const earlier = this.#saved.get(path)
    if (earlier !== undefined && earlier !== saved) removeLeftover(earlier)
    this.#saved.set(path, saved)
    await this.#store()
  }

  async #store(): Promise<void> {
    const state = { moved: Object.fromEntries(this.#moved), saved: Object.fromEntries(this.#saved) }
    await replaceFile(this.#file, JSON.stringify(state))
  }
}

/**
 * Stages a file of a result. A large one is cloned, or gets a second name until `leaveLinks` takes the first, so that
 * no crash can lose it. A confined node could keep such a file open and write to it later, so its files are copied.
 * @param mode undefined if the caller sets it later. The result's own file keeps its mode until then
 * @param mayMove false if the result must keep its file
 * @returns whether the result should give up its file
 */
export async function stageFile(
  from: string,
  staged: string,
  mode: number | undefined,
  mayMove = true
): Promise<boolean> {
  const source = statOf(from)
  if (source?.isSymbolicLink() === true) throw new Error('it was moved out of the result, and has been deleted since')
  const fd = createFile(staged, mode ?? PRIVATE_MODE)
  if (!isLarge(source) || source.nlink > 1 || isNodeWritten(from) || hasLinkAbove(from)) {
    await copy(from, fd)
    return mayMove && isLarge(source) && source.dev === statOf(staged)?.dev
  }
  // The empty file shows what the umask and the directory give to a new one.
  const created = fs.fstatSync(fd)
  fs.closeSync(fd)
  fs.unlinkSync(bytesOf(staged))
  const isCloned = await fs.promises.copyFile(bytesOf(from), bytesOf(staged), fs.constants.COPYFILE_FICLONE_FORCE).then(
    () => true,
    () => false
  )
  if (!isCloned && !(mayMove && tryLink(from, staged))) await copy(from, createFile(staged, mode ?? PRIVATE_MODE))
  else if (mode !== undefined) {
    if (statOf(staged)?.gid !== created.gid) fs.lchownSync(bytesOf(staged), -1, created.gid)
    fs.chmodSync(bytesOf(staged), created.mode & 0o777)
  }
  return mayMove && !isCloned && source.dev === created.dev
}

export function isSameFile(path: string, other: string): boolean {
  const info = statOf(path)
  const otherInfo = statOf(other)
  return info !== undefined && info.ino === otherInfo?.ino && info.dev === otherInfo.dev
}

/** A hard link takes no time and no space, but works only within one file system. */
export function tryLink(from: string, to: string): boolean {
  try {
    fs.linkSync(bytesOf(from), bytesOf(to))
    return true
  } catch {
    return false
  }
}

export async function copyWithTime(from: string, to: string): Promise<void> {
  await fs.promises.copyFile(bytesOf(from), bytesOf(to), fs.constants.COPYFILE_EXCL | fs.constants.COPYFILE_FICLONE)
  setTime(to, statOf(from)?.mtimeMs)
}

async function copy(from: string, fd: number): Promise<void> {
  try {
    await readChunks(from, (chunk) => fs.writeFileSync(fd, chunk))
  } finally {
    fs.closeSync(fd)
  }
}

/** Unlike `writeTree`, this is safe in a directory that a confined node changes at the same time. */
async function replaceInResult(path: string, create: (temporary: string) => Promise<void> | void): Promise<void> {
  await withPinnedFolder(path, async (pinned) => {
    const temporary = join(dirname(pinned), TEMPORARY_NAME)
    const remove = (): void => fs.rmSync(bytesOf(temporary), { force: true })
    try {
      remove()
      await create(temporary)
      if (statOf(temporary)?.isFile() === true) await syncToDisk(bytesOf(temporary))
      fs.renameSync(bytesOf(temporary), bytesOf(pinned))
      await syncToDisk(bytesOf(dirname(pinned)))
    } finally {
      remove()
    }
  })
}
