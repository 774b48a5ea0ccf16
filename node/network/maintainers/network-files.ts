/**
 * The chain of network file versions, from the trust anchor to the newest. It is stored in the data directory and
 * verified again at each start.
 */
import { hash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { type NetworkFile, verifiedChain, successorProblem } from '../../../protocol/network/file.ts'
import {
  type Exclusion,
  activeExclusions,
  type FirstSeen,
  updateFirstSeen,
  readExclusions,
  type VerifyProof
} from '../../../protocol/network/file-exclusions.ts'
import { type NetworkFileBundle, packFile, unpackFile } from '../../../protocol/network/file-wire.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { problemText } from './errors.ts'

export interface NetworkFilesOptions {
  /** The directory for versions that were received later. */
  folder: string
  /** The trust anchor, which is accepted without a predecessor. */
  trusted: NetworkFileBundle
  /** Later versions that ship with Swarm. */
  more?: readonly NetworkFileBundle[]
  verify: Verify
  verifyProof: VerifyProof
  wallMs: () => number
  /** Called if a version cannot be saved. It still applies until the node restarts. */
  onUnwritten: (reason: string) => void
}

/** Versions per response. A peer that is further behind sends another request. */
const MAX_VERSIONS = 8

export class NetworkFiles {
  readonly #options: NetworkFilesOptions
  /** From the trusted version to the newest one. */
  #chain: NetworkFileBundle[]
  #exclusions: Exclusion[] = []
  #firstSeen: FirstSeen
  readonly #listeners = new Set<(isNewer: boolean) => void>()

  constructor(options: NetworkFilesOptions) {
    this.#options = options
    this.#chain = verifiedChain(
      options.trusted,
      [...(options.more ?? []), ...this.#readStoredVersions()],
      options.verify
    )
    this.#firstSeen = this.#readSeen()
    this.#readList()
  }

  get newest(): NetworkFile {
    return this.parcel.file
  }

  /** The newest version with its signatures. */
  get parcel(): NetworkFileBundle {
    return this.#chain.at(-1) as NetworkFileBundle
  }

  /** The newest version's encoded exclusion list. Undefined if it is empty or not yet downloaded. */
  get list(): Uint8Array | undefined {
    return this.parcel.list
  }

  get needsList(): boolean {
    return this.newest.exclusions !== undefined && this.list === undefined
  }

  /** The successors of a version, without their exclusion lists. Empty if its direct successor is unknown. */
  versionsAfter(version: number): NetworkFileBundle[] {
    const first = this.#chain.findIndex(({ file }) => file.version === version + 1)
    if (first === -1) return []
    return this.#chain
      .slice(first, first + MAX_VERSIONS)
      .map(({ file, bytes, signatures }) => ({ file, bytes, signatures }))
  }

  /** The last `count` versions. `before` lists the maintainers (`keepers` in the file) of each one's predecessor. */
  last(count: number): Array<{ signed: NetworkFileBundle; before: PeerId[] }> {
    const all = this.#chain.map((signed, index) => ({ signed, before: this.#chain[index - 1]?.file.keepers ?? [] }))
    return all.slice(-count)
  }

  /** Appends the versions that validly extend the chain. If none does, returns why the first was rejected. */
  take(bundles: readonly NetworkFileBundle[]): string | undefined {
    const { verify } = this.#options
    const newVersions = verifiedChain(this.parcel, bundles, verify).slice(1)
    if (newVersions.length === 0) {
      const [first] = bundles
      const problem = first && successorProblem(this.newest, first, verify)
      return problem && problemText(problem)
    }
    for (const bundle of newVersions) {
      const { list, ...signed } = bundle as NetworkFileBundle
      this.#chain.push(signed)
      if (list === undefined || !this.#matchesListHash(list)) this.#persist(signed)
      else this.takeList(list)
    }
    this.#readList()
    this.#notify(true)
    return undefined
  }

  /** Stores the newest version's exclusion list. Returns false if its hash does not match. */
  takeList(list: Uint8Array): boolean {
    if (!this.#matchesListHash(list)) return false
    const bundle = { ...this.parcel, list }
    this.#chain = [...this.#chain.slice(0, -1), bundle]
    this.#persist(bundle)
    this.#readList()
    this.#notify(false)
    return true
  }

  #matchesListHash(list: Uint8Array): boolean {
    const { exclusions } = this.newest
    return exclusions !== undefined && hash('sha256', list, 'buffer').equals(exclusions)
  }

  /** The exclusions that are currently in effect. */
  get exclusions(): Exclusion[] {
    return this.#inEffect(this.#exclusions)
  }

  isExcluded(peer: PeerId): boolean {
    return this.#inEffect(this.#exclusions.filter((exclusion) => exclusion.peer === peer)).length > 0
  }

  #inEffect(exclusions: Exclusion[]): Exclusion[] {
    const { wallMs, verifyProof } = this.#options
    return activeExclusions(exclusions, { firstSeen: this.#firstSeen, nowMs: wallMs(), verify: verifyProof })
  }

  /** Calls `listener` after each change. Its argument is true if the change added a newer version. */
  onChange(listener: (isNewer: boolean) => void): void {
    this.#listeners.add(listener)
  }

  #notify(isNewer: boolean): void {
    for (const listener of this.#listeners) listener(isNewer)
  }

  #readList(): void {
    const { list, file } = this.parcel
    const parsed = list === undefined || !this.#matchesListHash(list) ? [] : readExclusions(list, file)
    // An invalid list excludes no one, even if it is signed.
    this.#exclusions = Array.isArray(parsed) ? parsed : []
    this.#firstSeen = updateFirstSeen(this.#firstSeen, this.#exclusions, this.#options.wallMs())
    if (Object.keys(this.#firstSeen).length > 0) this.#write(this.#seenFile, JSON.stringify(this.#firstSeen))
  }

  #persist(bundle: NetworkFileBundle): void {
    this.#write(`${bundle.file.network}-${bundle.file.version}.network`, packFile(bundle))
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

  /** The versions on disk. Corrupt ones are skipped, and fetched again later. */
  #readStoredVersions(): NetworkFileBundle[] {
    const prefix = `${this.#options.trusted.file.network}-`
    const names = tryOrUndefined(() => readdirSync(this.#options.folder)) ?? []
    return names
      .filter((name) => name.startsWith(prefix) && /-\d+\.network$/.test(name))
      .map((name) => tryOrUndefined(() => unpackFile(readFileSync(join(this.#options.folder, name)))))
      .filter((bundle) => bundle !== undefined && 'file' in bundle)
  }

  #readSeen(): FirstSeen {
    const seen = tryOrUndefined(
      () => JSON.parse(readFileSync(join(this.#options.folder, this.#seenFile), 'utf8')) as unknown
    )
    if (typeof seen !== 'object' || seen === null) return {}
    return Object.fromEntries(Object.entries(seen).filter((row): row is [string, number] => Number.isFinite(row[1])))
  }
}

function tryOrUndefined<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
