/**
 * Gives each running node a copy of the files that it was started with. A node loads many modules only when it needs them,
 * and starts Python programs all the time, so that a `git pull` or `npm install` in its folder would otherwise mix two
 * versions in one process.
 *
 * Nodes with the same files share a copy. Swarm's own files lie below those of the packages, where Node looks for these:
 * `<home>/<machine>/<clone>/0/node_modules` and `<home>/<machine>/<clone>/0/swarm/0/node`.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readlinkSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { hostname } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { isUpToDate, look } from './changes.ts'
import * as files from './files.ts'
import { readNote, type Source, writeNote, writeStamps } from './note.ts'
import { type Content, foldersIn, leave, removeUnused, useFolder } from './shared-folder.ts'
import { areSame } from './stamps.ts'

/** Names a copy that was made elsewhere, or an image's files. It is no setting, so it does not begin with SWARM_. */
export const GIVEN_COPY = 'COPY_OF_SWARM'

/** Below a clone. It needs a package that only development has. */
const BUNDLER = 'scripts/bundle.ts'
/** What a node's process imports. */
const ENTRY = 'node/app/cli/entry.ts'

/**
 * Returns the root of a copy that has the files of `source` as they are now. It stays as it is until this process ends.
 * @param home the folder for all copies of this user
 * @param version version and commit, which are asked for only if Swarm's own files have to be copied
 */
export async function useCopy(source: Source, home: string, version: () => string): Promise<string> {
  const place = join(home, machine(), `${basename(source.root)}-${digest(source.root)}`)
  const packages = await useFolder(
    place,
    copyOf(source, files.packageFiles, true, () => '')
  )
  // Those of clones and packages that are gone.
  await removeCopies(home, (root) => !existsSync(root)).catch(() => {})
  return await useFolder(join(packages, 'swarm'), bundled(source, copyOf(source, files.ownFiles, false, version)))
}

/**
 * Puts the code of a clone's copy into a few files, which takes several seconds. A package comes with them. Without them a node
 * works too, and takes more memory.
 */
function bundled({ root, isPackage }: Source, content: Content): Content {
  const program = join(root, BUNDLER)
  const fill: Content['fill'] = (folder) => {
    if (!content.fill(folder)) return false
    if (!isPackage && existsSync(program))
      spawnSync(process.execPath, ['--disable-sigusr1', program, folder, ENTRY], { stdio: 'ignore' })
    return true
  }
  return { ...content, fill }
}

/** Whether a copy that `useCopy` made, on any machine, still has the files of `source`. */
export function isCopyOf(source: Source, copy: string): boolean {
  return (
    readNote(copy)?.root === source.root &&
    isUpToDate(files.ownFiles, source, copy, true) &&
    isUpToDate(files.packageFiles, source, dirname(dirname(copy)), true)
  )
}

/** Gives up the copy with this root. What this process has loaded goes on working. */
export function leaveCopy(root: string): void {
  leave(root)
  leave(dirname(dirname(root)))
}

function copyOf(
  source: Source,
  list: (source: Source) => files.Listing,
  mayLink: boolean,
  version: () => string
): Content {
  const { root } = source
  return {
    isIn: (folder, isThorough) => isUpToDate(list, source, folder, isThorough),
    fill(folder) {
      const listing = list(source)
      const before = look(root, listing, false)
      const isLinked = files.copyFiles(listing, root, folder, mayLink)
      writeNote(folder, { ...source, version: version(), isLinked })
      writeStamps(folder, look(root, listing, isLinked))
      return areSame(root, before)
    }
  }
}

/**
 * Removes copies that no process on this machine uses.
 * @param isDone whether those of a clone or package are to go
 */
export async function removeCopies(home: string, isDone: (root: string) => boolean): Promise<void> {
  const earlier = join(home, machineName())
  const places = [join(home, machine()), earlier].flatMap((folder) =>
    existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : []
  )
  for (const place of places) {
    const [first] = foldersIn(place)
    // Without a folder, the first copy is just being made.
    if (first === undefined || !(dirname(place) === earlier || isDone(readNote(first)?.root ?? ''))) continue
    await removeUnused(place)
    if (foldersIn(place).length === 0) await rm(place, { recursive: true, force: true })
  }
}

/** Machines and containers may share a home folder, but each sees only its own processes. */
function machineName(): string {
  try {
    return `${hostname()}-${/\d+/.exec(readlinkSync('/proc/self/ns/pid'))?.[0]}`
  } catch {
    return hostname()
  }
}

/** The folder of this machine's copies. Jobs see its path, so it does not have the host's name as in version 0.2.0. */
function machine(): string {
  return digest(machineName())
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 8)
}
