/** Detects whether source files have changed since they were copied. */
import { lstatSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { isWritable } from '../../machine/privileged/host/read.ts'
import type { Listing } from './files.ts'
import { readManifest, readStamps, type Source, writeStamps } from './manifest.ts'
import { areStampsCurrent, stamp, type Stamps } from './stamps.ts'

/**
 * Whether a copy matches the current files of its source.
 * @param isThorough also compares contents if the stamps (file metadata) differ, as after a `git switch` or `npm
 * install` that changed nothing
 */
export function isUpToDate(
  list: (source: Source) => Listing,
  source: Source,
  copy: string,
  isThorough: boolean
): boolean {
  const manifest = readManifest(copy)
  const stamps = readStamps(copy)
  if (manifest === undefined || stamps === undefined) return false
  if (areStampsCurrent(source.root, stamps)) return true
  if (!isThorough) return false
  const currentStamps = stampListing(source.root, list(source), manifest.isLinked)
  const isEqual = haveSameContents(list, source, { ...source, root: copy })
  // A confined node cannot write to its copy.
  if (isEqual && isWritable(copy)) writeStamps(copy, currentStamps)
  return isEqual
}

/**
 * Stamps the listed paths. Hard-linked files are skipped, because replacing one changes its directory's stamp. That
 * halves the paths checked at each start.
 */
export function stampListing(root: string, { files, links, folders }: Listing, isLinked: boolean): Stamps {
  return [...folders, ...links, ...(isLinked ? [] : files)].map((path) => stamp(root, path))
}

/** Whether both directories have the same files with the same content. */
function haveSameContents(listFiles: (source: Source) => Listing, source: Source, copy: Source): boolean {
  const listing = listFiles(source)
  return (
    isDeepStrictEqual(listing, listFiles(copy)) &&
    listing.files.every((path) => isSameFile(join(source.root, path), join(copy.root, path)))
  )
}

function isSameFile(path: string, otherPath: string): boolean {
  const a = lstatSync(path)
  const b = lstatSync(otherPath)
  if (a.ino === b.ino && a.dev === b.dev) return true
  return a.size === b.size && readFileSync(path).equals(readFileSync(otherPath))
}
