/** Finds the files that earlier jobs have returned and that an upload would lack, because they are ignored or large. */
import { existsSync, type Stats } from 'node:fs'
import { extname, join, relative, resolve } from 'node:path'
import { peekText } from '../../../core/disk/text-file.ts'
import { hasToken } from '../../../core/text/token-formats.ts'
import { readRules } from '../../../files/archive/ignore-files.ts'
import type { IgnoreRules } from '../../../files/archive/ignore-rules.ts'
import { isWithheld } from '../../../files/archive/include/included.ts'
import { survey } from '../../../files/archive/include/survey.ts'
import { namesIn, parentsOf, stampOf, statOf, versionOf } from '../../../files/tree/disk.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { readWritten, writersOf } from '../../apply/ledger.ts'
import { readRecord } from '../../apply/record.ts'
import { type Audience, covers } from './consent.ts'
import type { ShellProject } from './missing.ts'

/** Many larger paths would exceed the upload limit, so they travel like ignored ones. */
const MAX_UPLOADED_BYTES = 8 << 20
/** More files of one type in a directory become a pattern. */
const MAX_SIBLINGS = 3

export interface ReturnedPaths {
  /** As `--include` takes them. */
  include: string[]
  sizeBytes: number
}

/**
 * A file that has changed since its job wrote it is the user's own, and needs her consent again.
 * @param audienceOf who may get the new job; nobody else than could get the earlier one gets its files
 */
export async function findReturned(
  project: ShellProject,
  dataDir: string,
  audienceOf: () => Promise<Audience>
): Promise<ReturnedPaths> {
  const { dir, root, fields, env } = project
  const found: ReturnedPaths = { include: [], sizeBytes: 0 }
  const written = readWritten(dataDir, root)
  if (written.size === 0) return found
  const audience = await audienceOf()
  const jobs = new Set([...written.values()].flatMap(writersOf).map(({ job }) => job))
  for (const job of jobs) {
    const earlier = readRecord(dataDir, job)?.audience
    if (earlier === undefined || !covers(earlier, audience)) jobs.delete(job)
  }
  const datasets = (fields.data ?? []).flatMap((pair) => /=(.+)/.exec(pair)?.[1] ?? [])
  const taken = new Set([
    ...[fields.include ?? []].flat().map((word) => resolve(dir, word)),
    ...[...datasets, ...(project.without ?? []), fields.output ?? []].flat().map((path) => resolve(path))
  ])
  const folders = new Set([...written.keys()].flatMap(parentsOf))
  const sizes = new Map<string, number | undefined>()

  /** Undefined unless jobs have written all of it. */
  const sizeOf = async (path: string): Promise<number | undefined> => {
    if (!sizes.has(path)) sizes.set(path, taken.has(path) ? undefined : await measure(path, statOf(path)))
    return sizes.get(path)
  }
  const measure = async (path: string, info: Stats | undefined): Promise<number | undefined> => {
    const own = written.get(path)
    if (info === undefined || (own === undefined && !folders.has(path))) return undefined
    if (!info.isDirectory()) {
      if (own === undefined || !writersOf(own).every(({ job }) => jobs.has(job))) return undefined
      const isIntact = own.stamp === stampOf(info) || [own.version, own.earlier].includes(await versionOf(path, info))
      return isIntact ? info.size : undefined
    }
    let total = 0
    for (const name of namesIn(path)) {
      const sizeBytes = await sizeOf(join(path, name))
      if (sizeBytes === undefined) return undefined
      total += sizeBytes
    }
    return total
  }

  const top = fields.repository === true ? root : dir
  const rootRules = await readRules(root)
  /**
   * What must be named, because `--include` would skip it as a possible secret. It has come from a provider, so that
   * guess protects nothing. Undefined for what `--include` refuses: a cache, a credential file and a dangling link.
   */
  const withheldIn = async (path: string): Promise<string[] | undefined> => {
    if (!existsSync(path)) return undefined
    const { except } = await survey(path, rootRules, { root, without: taken, env, budget: { entries: Infinity } })
    if (except.has('')) return undefined
    const withheld: string[] = []
    for (const inner of Array.from(except.keys(), (name) => join(path, name))) {
      const deeper = isOnlyGuessed(inner) ? await withheldIn(inner) : undefined
      if (deeper !== undefined) withheld.push(inner, ...deeper)
    }
    return withheld
  }
  const visit = async (folder: string, rules: IgnoreRules, isInIgnored: boolean): Promise<void> => {
    const names = namesIn(folder)
    const chosen: string[] = []
    for (const name of names) {
      const path = join(folder, name)
      if (taken.has(path) || (!written.has(path) && !folders.has(path))) continue
      const isFolder = statOf(path)?.isDirectory() === true
      if (rules.ignores(name, isFolder, false)) continue
      const isIgnored = isInIgnored || rules.ignores(name, isFolder)
      const sizeBytes = isWithin(path, top) && !isWithin(dir, path) ? await sizeOf(path) : undefined
      if (sizeBytes !== undefined && (isIgnored || sizeBytes > MAX_UPLOADED_BYTES)) {
        const withheld = await withheldIn(path)
        if (withheld === undefined) continue
        chosen.push(name)
        for (const each of withheld) found.include.push(relative(dir, each))
        found.sizeBytes += sizeBytes
      } else if (isFolder) await visit(path, await readRules(path, { rules, name }), isIgnored)
    }
    // A pattern skips what looks like a secret too.
    const guessed = chosen.filter((name) => isOnlyGuessed(join(folder, name), true))
    const words = [
      ...withPatterns(chosen, names, relative(dir, folder)),
      ...guessed.map((name) => relative(dir, join(folder, name)))
    ]
    for (const word of new Set(words)) found.include.push(word)
  }
  await visit(root, rootRules, false)
  return found
}

function isOnlyGuessed(path: string, readsAny = false): boolean {
  const info = statOf(path)
  if (info === undefined || info.isSymbolicLink() || !isWithheld(path, info.isDirectory(), readsAny)) return false
  return info.isDirectory() || !hasToken(peekText(path))
}

/** @param all the names in the directory, of which a pattern may match only the chosen ones */
function withPatterns(chosen: readonly string[], all: readonly string[], folder: string): string[] {
  const byType = Map.groupBy(all, extname)
  return [...Map.groupBy(chosen, extname)].flatMap(([type, names]) => {
    const isPlain = /^\.\w+$/.test(type) && !/[*?[\]{}()\\]/.test(folder) && !names.some((name) => name.startsWith('.'))
    const isAll = isPlain && names.length > MAX_SIBLINGS && names.length === byType.get(type)?.length
    return isAll ? join(folder, `*${type}`) : names.map((name) => join(folder, name))
  })
}
