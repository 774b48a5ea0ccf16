/**
 * Gives each running node an unchanging copy of Swarm's files. A node loads modules lazily and keeps starting Python
 * programs, so a `git pull` or `npm install` in its folder would otherwise mix two versions in one process.
 *
 * Nodes with the same files share a copy, whose manifest records its source. Swarm's own files are nested in the copy
 * of its dependencies, so that Node.js resolves these:
 * `<copiesDir>/<machine>/<clone>/0/node_modules` and `<copiesDir>/<machine>/<clone>/0/swarm/0/node`.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readlinkSync, statSync } from 'node:fs'
import { rm, rmdir } from 'node:fs/promises'
import { hostname } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { namesIn } from '../../machine/privileged/host/read.ts'
import { DAY_MS } from '../text/duration.ts'
import { isUpToDate, stampListing } from './changes.ts'
import * as files from './files.ts'
import { readManifest, type Source, writeManifest, writeStamps } from './manifest.ts'
import { type Content, foldersIn, releaseFolder, removeReleased, removeUnused, useFolder } from './shared-folder.ts'
import { areStampsCurrent } from './stamps.ts'

/**
 * The environment variable that points to an existing copy, or to a container image's files. It has no SWARM_ prefix,
 * which is reserved for settings.
 */
export const GIVEN_COPY = 'COPY_OF_SWARM'

/** The bundler script, relative to a git clone. It needs a dev dependency. */
const BUNDLER = 'scripts/bundle.ts'
/** The entry point of a node's process. */
const ENTRY = 'node/app/cli/entry.ts'
/** How long a copy under another machine name must be unused before it is removed. */
const ABANDONED_AFTER_MS = 30 * DAY_MS

/**
 * Returns the root of an up-to-date copy of `source`. The copy does not change until this process ends.
 * @param copiesDir the folder for all copies of this user
 * @param version returns the version and commit for the manifest; called only if Swarm's own files must be copied
 */
export async function useCopy(source: Source, copiesDir: string, version: () => string): Promise<string> {
  mkdirSync(copiesDir, { recursive: true })
  const cacheFolder = join(machineFolder(copiesDir), `${basename(source.root)}-${digest(source.root)}`)
  const packages = await useFolder(
    cacheFolder,
    copyContent(source, files.packageFiles, true, () => '')
  )
  // Remove the copies whose source no longer exists.
  await removeCopies(copiesDir, (root) => !existsSync(root)).catch(() => {})
  await removeAbandoned(copiesDir).catch(() => {})
  return await useFolder(
    join(packages, 'swarm'),
    withBundling(source, copyContent(source, files.ownFiles, false, version))
  )
}

/**
 * Bundles the code in a copy of a clone, which takes several seconds unless the clone's cache has the result. The npm
 * package is already bundled. A node also works without bundles, but needs more memory.
 */
function withBundling({ root, isPackage }: Source, content: Content): Content {
  const bundler = join(root, BUNDLER)
  const fill: Content['fill'] = (folder) => {
    if (!content.fill(folder)) return false
    if (!isPackage && existsSync(bundler))
      spawnSync(process.execPath, ['--disable-sigusr1', bundler, folder, ENTRY], { stdio: 'ignore' })
    return true
  }
  return { ...content, fill }
}

/** Whether a copy made by `useCopy`, on any machine, still matches `source`. */
export function isCopyOf(source: Source, copy: string): boolean {
  return (
    readManifest(copy)?.root === source.root &&
    isUpToDate(files.ownFiles, source, copy, true) &&
    isUpToDate(files.packageFiles, source, dirname(dirname(copy)), true)
  )
}

/** Releases the copy with this root. Modules that this process has already loaded keep working. */
export function releaseCopy(root: string): void {
  releaseFolder(root)
  releaseFolder(dirname(dirname(root)))
}

/** Describes how to check and fill a copy. Stamps are file metadata, which reveal changes without reading the files. */
function copyContent(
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
      const stampsBeforeCopy = stampListing(root, listing, false)
      const isLinked = files.copyFiles(listing, root, folder, mayLink)
      writeManifest(folder, { ...source, version: version(), isLinked })
      writeStamps(folder, stampListing(root, listing, isLinked))
      return areStampsCurrent(root, stampsBeforeCopy)
    }
  }
}

/**
 * Removes copies that no process on this machine uses.
 * @param shouldRemove whether to remove the copies of the clone or package at this root
 */
export async function removeCopies(copiesDir: string, shouldRemove: (root: string) => boolean): Promise<void> {
  for (const cacheFolder of pathsIn(machineFolder(copiesDir))) {
    const [first] = foldersIn(cacheFolder)
    // An empty folder means that its first copy is still being made.
    if (first === undefined || !shouldRemove(readManifest(first)?.root ?? '')) continue
    await removeUnused(cacheFolder)
    if (foldersIn(cacheFolder).length === 0) await rm(cacheFolder, { recursive: true, force: true })
  }
}

/** Removes what earlier host names and containers have left behind. */
async function removeAbandoned(copiesDir: string): Promise<void> {
  const ownFolder = machineFolder(copiesDir)
  for (const folder of pathsIn(copiesDir).filter((path) => path !== ownFolder)) {
    const cacheFolders = pathsIn(folder).filter((path) => namesIn(path).length > 0)
    for (const cacheFolder of cacheFolders) {
      await removeReleased(cacheFolder, Date.now() - ABANDONED_AFTER_MS)
      // `rmdir` fails if anything is left, such as the lock of a starting node.
      await rmdir(cacheFolder)
        .then(() => rmdir(folder))
        .catch(() => {})
    }
  }
}

function pathsIn(folder: string): string[] {
  return namesIn(folder).map((name) => join(folder, name))
}

/** Machines and containers may share a home folder, but each sees only its own processes. */
function machineName(): string {
  try {
    return `${hostname()}-${/\d+/.exec(readlinkSync('/proc/self/ns/pid'))?.[0]}`
  } catch {
    return hostname()
  }
}

/** The folder of this machine's copies. Jobs see its path, so the host name is hashed. */
function machineFolder(copiesDir: string): string {
  const deviceOf = (path: string) => statSync(path, { throwIfNoEntry: false })?.dev
  // A Mac's host name follows the network. It needs none on its startup disk, which is no other machine's.
  const isOnOwnMac = process.platform === 'darwin' && deviceOf(copiesDir) === deviceOf('/var/tmp')
  return join(copiesDir, isOnOwnMac ? 'this-mac' : digest(machineName()))
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 8)
}
