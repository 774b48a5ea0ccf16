/** Tells whether files have changed since they were copied. */
import { lstatSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { isWritable } from '../../machine/privileged/host/read.ts'
import type { Listing } from './files.ts'
import { readManifest, readStamps, type Source, writeStamps } from './manifest.ts'
import { areSame, stamp, type Stamps } from './stamps.ts'

/**
 * Whether a copy has the files of its source as they are now.
 * @param isThorough reads files that look new: after `git switch` or another `npm install`, their contents can be as before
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
  if (areSame(source.root, stamps)) return true
  if (!isThorough) return false
  const now = look(source.root, list(source), manifest.isLinked)
  const isEqual = areEqual(list, source, { ...source, root: copy })
  // A confined node cannot write to its copy.
  if (isEqual && isWritable(copy)) writeStamps(copy, now)
  return isEqual
}

/** A link needs no stamp: if its file is replaced, the folder changes. Without them, each start looks at half as many. */
export function look(root: string, { files, links, folders }: Listing, isLinked: boolean): Stamps {
  return [...folders, ...links, ...(isLinked ? [] : files)].map((path) => stamp(root, path))
}

/** Whether both places have the same files with the same content. */
function areEqual(listFiles: (source: Source) => Listing, source: Source, copy: Source): boolean {
  const listing = listFiles(source)
  return (
    isDeepStrictEqual(listing, listFiles(copy)) &&
    listing.files.every((path) => isSameFile(join(source.root, path), join(copy.root, path)))
  )
}

function isSameFile(one: string, other: string): boolean {
  const a = lstatSync(one)
  const b = lstatSync(other)
  if (a.ino === b.ino && a.dev === b.dev) return true
  return a.size === b.size && readFileSync(one).equals(readFileSync(other))
}
