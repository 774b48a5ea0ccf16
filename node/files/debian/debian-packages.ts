/**
 * Packages of Debian that jobs add to the systems of their providers. A job names packages, and its node finds out which
 * files these are and what they need. All members get exactly these files, from the mirror that each of them uses.
 */
import type { Digest } from '../../../protocol/messages/messages.ts'
import { commaList } from '../../core/text/comma-list.ts'
import { type BlobSource, type Holding, ListedSet } from '../blob/source.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { PackageFinder, PinnedPackages } from '../images/own-images.ts'
import { StoredImages } from '../images/stored-images.ts'
import { sealListed } from '../web/web-source.ts'
import { ownWebOptions } from '../web/own-options.ts'
import { closureOf, type IndexedPackage } from './package-index.ts'
import { PackageError, PackageErrorCode } from './errors.ts'
import { Mirror } from './mirror.ts'
import { RELEASE } from './release.ts'

/** What a list says about where its files are. */
const HUB = `debian:${RELEASE.suite}`
const PATH = /^pool\/[\w.+~/-]+\.deb$/
/** What packages take unpacked, compared with their files. */
const UNPACKED_RATIO = 5
const MAX_NAME_CHARS = 250
/** It is part of the name, so that it is shown wherever the packages are. */
const NO_SECURITY = ' (without security updates: set SWARM_APT_MIRROR to a mirror that has debian-security)'
/** To look names up again takes a second, which the next run of the same program need not wait. */
const KNOWN_MS = 3600_000
/** The next trial of a study or replica of a service finds its packages for this long. */
const KEPT_MS = 30 * 24 * 3600_000

export interface DebianPackagesOptions {
  /** Where lists are kept. */
  dir: string
  /** The setting `aptMirror`. */
  mirror: string
  /** The node's variables, which count for its own jobs. */
  env?: NodeJS.ProcessEnv
  /** Called with a text for people when a busy mirror has to be waited for. */
  onWait?: (text: string) => void
}

/** One for each node. Close it after use. */
export class DebianPackages implements PackageFinder {
  readonly #options: DebianPackagesOptions
  readonly #lists: StoredImages
  #own: Mirror | undefined
  /** What was looked up lately, by the names. */
  readonly #known = new Map<string, { list: Manifest; untilMs: number }>()
  readonly #foreign: Mirror

  constructor(options: DebianPackagesOptions) {
    this.#options = options
    this.#lists = new StoredImages(options.dir, KEPT_MS)
    this.#foreign = new Mirror(options.mirror, { spoolDir: options.dir })
  }

  /**
   * What these words mean now.
   * @param asked `ffmpeg,git`, or what an earlier call returned as `asked`
   * @throws PackageError with what to do
   */
  async resolve(asked: string, signal: AbortSignal = new AbortController().signal): Promise<PinnedPackages> {
    const [words = '', digest = ''] = asked.split('@')
    const { list } = (await this.#lists.read(digest)) ?? { list: await this.#list(words, signal) }
    await this.#lists.save({ list })
    return {
      asked: `${words}@${list.digest}`,
      list,
      holding: this.#holding(list),
      diskBytes: UNPACKED_RATIO * list.sizeBytes
    }
  }

  /** The packages of a job that went on while this node was away. @throws PackageError */
  async reopen(digest: Digest): Promise<Holding> {
    const stored = await this.#lists.read(digest)
    if (stored !== undefined) return this.#holding(stored.list)
    throw new PackageError(PackageErrorCode.unknown, "the job's package list no longer exists: run the job again")
  }

  /** Forgets old lists, but not these. */
  async retain(digests: ReadonlySet<Digest>, wallMs = Date.now()): Promise<void> {
    await this.#lists.retain(digests, wallMs)
  }

  /** The mirror as a source for leases on this node. Undefined if the files are no packages. */
  source(list: Manifest): BlobSource | undefined {
    const isRight = list.hub === HUB && list.files.every(({ path }) => PATH.test(path))
    return isRight ? this.#foreign.source(list) : undefined
  }

  close(): void {
    this.#own?.close()
    this.#foreign.close()
  }

  async #list(words: string, signal: AbortSignal): Promise<Manifest> {
    const names = commaList(words).toSorted()
    const known = this.#known.get(names.join())
    if (known !== undefined && Date.now() < known.untilMs) return known.list
    const list = await this.#lookUp(names, signal)
    this.#known.set(names.join(), { list, untilMs: Date.now() + KNOWN_MS })
    return list
  }

  async #lookUp(names: readonly string[], signal: AbortSignal): Promise<Manifest> {
    const { index, hasSecurity } = await this.#ownMirror().index(this.#options.dir, signal)
    const packages = closureOf(index, names)
    const files = packages.map(({ path, sizeBytes, sha256 }) => ({
      path,
      sizeBytes,
      sha256: new Uint8Array(Buffer.from(sha256, 'hex'))
    }))
    return sealListed(files, nameOf(packages, names, hasSecurity ? '' : NO_SECURITY), HUB)
  }

  #holding(list: Manifest): Holding {
    return new ListedSet(list, this.#ownMirror().source(list))
  }

  #ownMirror(): Mirror {
    const { dir, mirror, env = {}, onWait } = this.#options
    this.#own ??= new Mirror(mirror, { ...ownWebOptions(env), onWait, spoolDir: dir })
    return this.#own
  }
}

/** `ffmpeg 7:5.1.6-0+deb12u1, git 1:2.39.5-0+deb12u2` */
function nameOf(packages: readonly IndexedPackage[], names: readonly string[], note: string): string {
  const asked = packages.filter(({ name }) => names.includes(name))
  const text = asked.map(({ name, version }) => `${name} ${version}`).join(', ')
  const room = MAX_NAME_CHARS - note.length
  return (text.length <= room ? text : names.join(', ').slice(0, room)) + note
}
