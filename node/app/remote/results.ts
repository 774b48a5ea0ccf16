/** Where the host keeps results, and their download into the directory that the user asked for. */
import { hash, randomUUID } from 'node:crypto'
import { createWriteStream, existsSync, readFileSync } from 'node:fs'
import { mkdir, realpath, rename, rm, rmdir, stat, symlink, utimes } from 'node:fs/promises'
import { hostname } from 'node:os'
import { basename, dirname, join, resolve } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { pathProblem, targetProblem } from '../../files/archive/names.ts'
import { realPathOf } from '../../files/data/disk-files.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { keepOutOfArchives } from '../submit/job/result-folder.ts'
import { entryAt } from './entries.ts'
import type { SshLink } from './ssh-link.ts'
import { type Entry, transferAll, withArgument } from './wire.ts'

type Link = Pick<SshLink, 'root' | 'call' | 'read'>

export class Results {
  readonly #link: Link
  readonly #records: string
  readonly #warn: (text: string) => void

  /** @param records a directory for what was asked for and downloaded */
  constructor(link: Link, records: string, warn: (text: string) => void) {
    this.#link = link
    this.#records = records
    this.#warn = warn
  }

  /** The same for each re-run, since maps and pipelines resume in their directory. */
  async hostFolder(output: string): Promise<string> {
    const id = idOf(`${hostname()} ${output}`)
    await this.#save(id, output)
    return join(this.#link.root, 'results', id, output)
  }

  /** The host cannot choose where this machine writes: what was not asked for here goes to `swarm-results`. */
  localFolder(onHost: string): string {
    const [, id = 'none', path = ''] = /\/results\/([0-9a-f]{32})(\/.*)/s.exec(resolve(onHost)) ?? []
    const asked = this.#load<string>(id)
    // Jobs of the same second get numbered directories.
    const isAsked = asked !== undefined && (isWithin(path, asked) || path.replace(/-\d+$/, '') === asked)
    return isAsked ? path : resolve('swarm-results', `${basename(resolve(onHost))}-${idOf(onHost).slice(0, 6)}`)
  }

  /** Downloads what is new, and removes what an earlier run left. Nothing that the user wrote is lost. */
  async download(onHost: string): Promise<void> {
    const entries = await this.#link.call<Entry[]>('GET', withArgument('/entries', onHost))
    if (entries.length === 0) return
    const folder = this.localFolder(onHost)
    await keepOutOfArchives(folder, resolve('.'))
    await mkdir(folder, { recursive: true })
    const top = await realpath(folder)
    const record = `${idOf(top)}.files`
    const before = new Map(this.#load<Entry[]>(record)?.map((entry) => [entry.path, entry]))
    const current = new Map(entries.map(({ path, type }) => [path, type]))
    for (const old of [...before.values()].reverse()) {
      if (current.get(old.path) === old.type) continue
      const path = await placeOf(top, old)
      if (old.type === 'folder') await rmdir(bytesOf(path)).catch(() => {})
      else if (isSame(old, await entryAt(path).catch(() => undefined))) await rm(bytesOf(path))
    }
    const fetch = async (entry: Entry): Promise<void> =>
      await this.#fetch(join(onHost, entry.path), await placeOf(top, entry), entry, before.get(entry.path))
    const { folder: folders = [], file: files = [], link: links = [] } = Object.groupBy(entries, ({ type }) => type)
    for (const entry of folders) await mkdir(bytesOf(await placeOf(top, entry)), { recursive: true })
    await transferAll(files, fetch)
    for (const entry of links) await fetch(entry)
    await this.#save(record, entries)
  }

  async #fetch(from: string, to: string, entry: Entry, before: Entry | undefined): Promise<void> {
    const found = await entryAt(to).catch(() => undefined)
    if (found !== undefined && (isSame(entry, found) || isSame(entry, before))) return
    const partial = bytesOf(join(dirname(to), `.partial-${randomUUID()}`))
    try {
      if (entry.type === 'link') await symlink(bytesOf(entry.target), partial)
      if (entry.type === 'file') {
        const content = await this.#link.read('GET', withArgument('/file', from))
        await pipeline(content, createWriteStream(partial, { mode: entry.mode & 0o777 }))
        if ((await stat(partial)).size !== entry.sizeBytes) throw new Error(`${entry.path} arrived incomplete`)
        await utimes(partial, new Date(), new Date(entry.mtimeMs))
      }
      if (found !== undefined && !isSame(found, before)) {
        const kept = `${to}.earlier-${Date.now()}`
        await rename(bytesOf(to), bytesOf(kept))
        this.#warn(`${to} was in the way of a result, and is now ${basename(kept)}`)
      }
      await rename(partial, bytesOf(to))
    } finally {
      await rm(partial, { force: true })
    }
  }

  #load<T>(name: string): T | undefined {
    const file = join(this.#records, name)
    return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as T) : undefined
  }

  async #save(name: string, value: unknown): Promise<void> {
    await mkdir(this.#records, { recursive: true })
    await replaceFile(join(this.#records, name), JSON.stringify(value))
  }
}

function idOf(text: string): string {
  return hash('sha256', text).slice(0, 32)
}

async function placeOf(top: string, entry: Entry): Promise<string> {
  const path = join(top, entry.path)
  const problem =
    pathProblem(entry.path) ?? (entry.type === 'link' ? targetProblem(entry.path, entry.target) : undefined)
  if (problem === undefined && isWithin(await realPathOf(dirname(path)), top)) return path
  throw new Error(`${entry.path} cannot be written: ${problem ?? `a link leads out of ${top}`}`)
}

function isSame(one: Entry, other: Entry | undefined): boolean {
  if (one.type === 'link' && other?.type === 'link') return one.target === other.target
  return (
    one.type === 'file' && other?.type === 'file' && one.sizeBytes === other.sizeBytes && one.mtimeMs === other.mtimeMs
  )
}
