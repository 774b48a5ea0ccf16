/**
 * The versions of the network file that a node has, from the one that it trusts from the start to the newest one. They are kept
 * in its data folder and checked again at each start.
 */
import { hash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { type NetworkFile, newestOf, nextProblem } from '../../../protocol/network/file.ts'
import {
  type Exclusion,
  exclusionsNow,
  type FirstSeen,
  noteSeen,
  readExclusions,
  type VerifyProof
} from '../../../protocol/network/file-exclusions.ts'
import { type FileParcel, packFile, unpackFile } from '../../../protocol/network/file-wire.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { problemText } from './errors.ts'

export interface NetworkFilesOptions {
  /** Where versions are kept that came later. */
  folder: string
  /** Needs no other version before it. */
  trusted: FileParcel
  /** Versions after it that came with Swarm. */
  more?: readonly FileParcel[]
  verify: Verify
  verifyProof: VerifyProof
  wallMs: () => number
  /** Called if a version cannot be kept. It holds until the next start. */
  onUnwritten: (reason: string) => void
}

/** Most versions in one answer. Whoever is further behind asks again. */
const MAX_VERSIONS = 8

export class NetworkFiles {
  readonly #options: NetworkFilesOptions
  /** From the trusted version to the newest one. */
  #chain: FileParcel[]
  #exclusions: Exclusion[] = []
  #firstSeen: FirstSeen
  readonly #listeners = new Set<(isNewer: boolean) => void>()

  constructor(options: NetworkFilesOptions) {
    this.#options = options
    this.#chain = newestOf(options.trusted, [...(options.more ?? []), ...this.#stored()], options.verify)
    this.#firstSeen = this.#readSeen()
    this.#readList()
  }

  get newest(): NetworkFile {
    return this.parcel.file
  }

  /** The newest version with its signatures. */
  get parcel(): FileParcel {
    return this.#chain.at(-1) as FileParcel
  }

  /** The list of exclusions of the newest version, in bytes. Undefined if it is empty, or has not come yet. */
  get list(): Uint8Array | undefined {
    return this.parcel.list
  }

  get needsList(): boolean {
    return this.newest.exclusions !== undefined && this.list === undefined
  }

  /** The versions that come after this one, without their lists. Empty if the way from there is not known. */
  after(version: number): FileParcel[] {
    const first = this.#chain.findIndex(({ file }) => file.version === version + 1)
    if (first === -1) return []
    return this.#chain
      .slice(first, first + MAX_VERSIONS)
      .map(({ file, bytes, signatures }) => ({ file, bytes, signatures }))
  }

  /** The last versions, each with the maintainers of the one before it. */
  last(count: number): Array<{ signed: FileParcel; before: PeerId[] }> {
    const all = this.#chain.map((signed, at) => ({ signed, before: this.#chain[at - 1]?.file.keepers ?? [] }))
    return all.slice(-count)
  }

  /** Takes all versions that lead on from the newest one. Returns why the first one was refused, or undefined. */
  take(parcels: readonly FileParcel[]): string | undefined {
    const { verify } = this.#options
    const more = newestOf(this.parcel, parcels, verify).slice(1)
    if (more.length === 0) {
      const [first] = parcels
      const problem = first && nextProblem(this.newest, first, verify)
      return problem && problemText(problem)
    }
    for (const parcel of more) {
      const { list, ...signed } = parcel as FileParcel
      this.#chain.push(signed)
      if (list === undefined || !this.#matchesListHash(list)) this.#persist(signed)
      else this.takeList(list)
    }
    this.#readList()
    this.#notify(true)
    return undefined
  }

  /** Takes the list of exclusions of the newest version. Returns whether it is the right one. */
  takeList(list: Uint8Array): boolean {
    if (!this.#matchesListHash(list)) return false
    const parcel = { ...this.parcel, list }
    this.#chain = [...this.#chain.slice(0, -1), parcel]
    this.#persist(parcel)
    this.#readList()
    this.#notify(false)
    return true
  }

  #matchesListHash(list: Uint8Array): boolean {
    const { exclusions } = this.newest
    return exclusions !== undefined && hash('sha256', list, 'buffer').equals(exclusions)
  }

  /** Who may not take part now, as the maintainers have signed it. */
  get exclusions(): Exclusion[] {
    return this.#inEffect(this.#exclusions)
  }

  isExcluded(peer: PeerId): boolean {
    return this.#inEffect(this.#exclusions.filter((exclusion) => exclusion.peer === peer)).length > 0
  }

  #inEffect(exclusions: Exclusion[]): Exclusion[] {
    const { wallMs, verifyProof } = this.#options
    return exclusionsNow(exclusions, { firstSeen: this.#firstSeen, nowMs: wallMs(), verify: verifyProof })
  }

  /** Calls `listener` after each change, and tells it whether there is a newer version. */
  onChange(listener: (isNewer: boolean) => void): void {
    this.#listeners.add(listener)
  }

  #notify(isNewer: boolean): void {
    for (const listener of this.#listeners) listener(isNewer)
  }

  #readList(): void {
    const { list, file } = this.parcel
    const read = list === undefined || !this.#matchesListHash(list) ? [] : readExclusions(list, file)
    // Maintainers may have signed a list that breaks the rules. Then nobody is excluded.
    this.#exclusions = Array.isArray(read) ? read : []
    this.#firstSeen = noteSeen(this.#firstSeen, this.#exclusions, this.#options.wallMs())
    if (Object.keys(this.#firstSeen).length > 0) this.#write(this.#seenFile, JSON.stringify(this.#firstSeen))
  }

  #persist(parcel: FileParcel): void {
    this.#write(`${parcel.file.network}-${parcel.file.version}.network`, packFile(parcel))
  }

  #write(name: string, content: string | Uint8Array): void {
    const { folder, onUnwritten } = this.#options
    try {
      makeFolderSync(folder, 0o700)
      replaceFileSync(join(folder, name), content)
    } catch (error) {
      onUnwritten(`the network file cannot be saved: ${(error as Error).message}`)
    }
  }

  get #seenFile(): string {
    return `${this.#options.trusted.file.network}-exclusions.json`
  }

  /** Versions that were kept earlier. A damaged one is fetched again. */
  #stored(): FileParcel[] {
    const start = `${this.#options.trusted.file.network}-`
    const names = attempt(() => readdirSync(this.#options.folder)) ?? []
    return names
      .filter((name) => name.startsWith(start) && /-\d+\.network$/.test(name))
      .map((name) => attempt(() => unpackFile(readFileSync(join(this.#options.folder, name)))))
      .filter((parcel) => parcel !== undefined && 'file' in parcel)
  }

  #readSeen(): FirstSeen {
    const seen = attempt(() => JSON.parse(readFileSync(join(this.#options.folder, this.#seenFile), 'utf8')) as unknown)
    if (typeof seen !== 'object' || seen === null) return {}
    return Object.fromEntries(Object.entries(seen).filter((row): row is [string, number] => Number.isFinite(row[1])))
  }
}

function attempt<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
