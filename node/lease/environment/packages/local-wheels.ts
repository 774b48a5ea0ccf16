/**
 * To learn the hash of a wheel in a `find-links` directory, uv unpacks it, which takes 7 s for torch in every resolution.
 * So uv gets a page of links in place of the directory. A directory can hold far more than one job needs, so the page has
 * placeholders for hashes, and only the wheels that uv chooses are read.
 */
import { lstat, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import { digestOfText } from '../layer-names.ts'
import type { LockEntry } from './requirements.ts'

/** The hash of each wheel by its path, as long as its placeholder is the same. */
const hashed = new Map<string, { placeholder: Digest; sha256: Digest }>()

export interface LocalWheels {
  /** pip's variables, with the pages. */
  env: Record<string, string>
  /** The pages, for `$BUILD`. */
  files: Record<string, string>
  /** Replaces the placeholders in what uv has resolved. */
  withHashes: (lock: readonly LockEntry[]) => Promise<LockEntry[]>
}

export async function listLocalWheels(pip: Readonly<Record<string, string>>): Promise<LocalWheels> {
  const paths = new Map<Digest, string>()
  const files: Record<string, string> = {}
  const places = pip['PIP_FIND_LINKS']?.split(' ') ?? []
  for (const [at, place] of places.entries()) {
    const page = await pageOf(place, paths).catch(() => undefined)
    if (page === undefined) continue
    files[`links-${at}.html`] = page
    places[at] = `$BUILD/links-${at}.html`
  }
  const hashOf = async (placeholder: Digest): Promise<Digest> => {
    const path = paths.get(placeholder)
    if (path === undefined) return placeholder
    const known = hashed.get(path)
    const sha256 = known?.placeholder === placeholder ? known.sha256 : await digestOfFile(path)
    hashed.set(path, { placeholder, sha256 })
    return sha256
  }
  const complete = async (entry: LockEntry): Promise<LockEntry> => ({
    ...entry,
    hashes: await Promise.all(entry.hashes.map(hashOf))
  })
  return {
    env: places.length === 0 ? pip : { ...pip, PIP_FIND_LINKS: places.join(' ') },
    files,
    withHashes: async (lock) => await Promise.all(lock.map(complete))
  }
}

/** Undefined for what is left to uv. @param paths gets the wheel of each placeholder */
async function pageOf(place: string, paths: Map<Digest, string>): Promise<string | undefined> {
  const dir = place.startsWith('file://') ? fileURLToPath(place) : place
  if (!dir.startsWith('/')) return undefined
  const entries = await readdir(dir, { withFileTypes: true })
  // A link may lead to what uv's sandbox lacks.
  if (entries.some((entry) => entry.isSymbolicLink())) return undefined
  const linkTo = async (path: string): Promise<string> => {
    const url = pathToFileURL(path).href.replaceAll('&', '%26')
    if (!path.endsWith('.whl')) return `<a href="${url}"></a>\n`
    const { ino, size, ctimeNs } = await lstat(path, { bigint: true })
    const placeholder = digestOfText(`${path} ${ino} ${size} ${ctimeNs}`)
    paths.set(placeholder, path)
    return `<a href="${url}#sha256=${placeholder}"></a>\n`
  }
  const found = entries.flatMap((entry) => (entry.isFile() ? join(dir, entry.name) : []))
  return (await Promise.all(found.map(linkTo))).join('')
}
