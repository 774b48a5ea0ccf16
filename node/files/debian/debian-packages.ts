/**
 * Resolves the Debian packages that jobs install on their providers. The requester turns package names into a manifest
 * of `.deb` files, including dependencies. Every member downloads exactly these files, each from its own mirror.
 */
import type { Digest } from '../../../protocol/messages/messages.ts'
import { commaList } from '../../core/text/comma-list.ts'
import { type BlobSource, type ServedBlob, RemoteDataset } from '../blob/source.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { PackageFinder, PinnedPackages } from '../images/own-images.ts'
import { StoredImages } from '../images/stored-images.ts'
import { manifestForListedFiles } from '../web/web-source.ts'
import { ownWebOptions } from '../web/own-options.ts'
import { closureOf, type IndexedPackage } from './package-index.ts'
import { PackageError, PackageErrorCode } from './errors.ts'
import { Mirror } from './mirror.ts'
import { RELEASE } from './release.ts'

/** The `hub` value that identifies a manifest of Debian packages. */
const DEBIAN_HUB = `debian:${RELEASE.suite}`
const DEB_PATH_PATTERN = /^pool\/[\w.+~/-]+\.deb$/
/** The estimated ratio of a package's unpacked size to its download size. */
const UNPACKED_RATIO = 5
const MAX_NAME_CHARS = 250
/** Appended to the manifest's name, so that the warning appears wherever the packages are shown. */
const NO_SECURITY_WARNING = ' (without security updates: set SWARM_APT_MIRROR to a mirror that has debian-security)'
/** How long a resolution is cached in memory. Resolving takes a second, which repeated runs should not wait for. */
const RESOLVE_CACHE_TTL_MS = 3600_000
/** How long a manifest is stored, so that later trials of a study or replicas of a service get the same packages. */
const MANIFEST_TTL_MS = 30 * 24 * 3600_000

export interface DebianPackagesOptions {
  /** The directory for manifests and package indexes. */
  dir: string
  /** The setting `aptMirror`. */
  mirror: string
  /** The node's environment, which applies to the jobs that it submits. */
  env?: NodeJS.ProcessEnv
  /** Called with a message for the user while waiting for a busy mirror. */
  onWait?: (text: string) => void
}

/** One for each node. Close it after use. */
export class DebianPackages implements PackageFinder {
  readonly #options: DebianPackagesOptions
  readonly #manifests: StoredImages
  /** The mirror client for jobs that this node submits. Created on first use. */
  #requesterMirror: Mirror | undefined
  /** Recently resolved manifests, keyed by the sorted package names. */
  readonly #resolveCache = new Map<string, { list: Manifest; untilMs: number }>()
  /** The mirror client for jobs that run on this node. */
  readonly #providerMirror: Mirror

  constructor(options: DebianPackagesOptions) {
    this.#options = options
    this.#manifests = new StoredImages(options.dir, MANIFEST_TTL_MS)
    this.#providerMirror = new Mirror(options.mirror, { spoolDir: options.dir })
  }

  /**
   * Resolves package names to their current files. In the result, `asked` is the pinned spec, `list` the manifest, and
   * `holding` serves the files to members.
   * @param spec `ffmpeg,git`, or the `asked` value that an earlier call returned
   * @throws PackageError with advice for the user
   */
  async resolve(spec: string, signal: AbortSignal = new AbortController().signal): Promise<PinnedPackages> {
    const [nameList = '', digest = ''] = spec.split('@')
    const { list } = (await this.#manifests.read(digest)) ?? { list: await this.#resolveCached(nameList, signal) }
    await this.#manifests.save({ list })
    return {
      asked: `${nameList}@${list.digest}`,
      list,
      holding: this.#holding(list),
      diskBytes: UNPACKED_RATIO * list.sizeBytes
    }
  }

  /** Reopens the packages of a job that kept running while this node was down. @throws PackageError */
  async reopen(digest: Digest): Promise<ServedBlob> {
    const stored = await this.#manifests.read(digest)
    if (stored !== undefined) return this.#holding(stored.list)
    throw new PackageError(PackageErrorCode.unknown, "the job's package list no longer exists: run the job again")
  }

  /** Deletes expired manifests, except those with these digests. */
  async retain(digests: ReadonlySet<Digest>, wallMs = Date.now()): Promise<void> {
    await this.#manifests.retain(digests, wallMs)
  }

  /** The mirror as a source for leases on this node. Undefined if the manifest does not list Debian packages. */
  source(list: Manifest): BlobSource | undefined {
    const isPackageManifest = list.hub === DEBIAN_HUB && list.files.every(({ path }) => DEB_PATH_PATTERN.test(path))
    return isPackageManifest ? this.#providerMirror.source(list) : undefined
  }

  close(): void {
    this.#requesterMirror?.close()
    this.#providerMirror.close()
  }

  async #resolveCached(nameList: string, signal: AbortSignal): Promise<Manifest> {
    const names = commaList(nameList).toSorted()
    const cached = this.#resolveCache.get(names.join())
    if (cached !== undefined && Date.now() < cached.untilMs) return cached.list
    const list = await this.#lookUp(names, signal)
    this.#resolveCache.set(names.join(), { list, untilMs: Date.now() + RESOLVE_CACHE_TTL_MS })
    return list
  }

  async #lookUp(names: readonly string[], signal: AbortSignal): Promise<Manifest> {
    const { index, hasSecurity } = await this.#getRequesterMirror().index(this.#options.dir, signal)
    const packages = closureOf(index, names)
    const files = packages.map(({ path, sizeBytes, sha256 }) => ({
      path,
      sizeBytes,
      sha256: new Uint8Array(Buffer.from(sha256, 'hex'))
    }))
    return manifestForListedFiles(
      files,
      displayNameOf(packages, names, hasSecurity ? '' : NO_SECURITY_WARNING),
      DEBIAN_HUB
    )
  }

  #holding(list: Manifest): ServedBlob {
    return new RemoteDataset(list, this.#getRequesterMirror().source(list))
  }

  #getRequesterMirror(): Mirror {
    const { dir, mirror, env = {}, onWait } = this.#options
    this.#requesterMirror ??= new Mirror(mirror, { ...ownWebOptions(env), onWait, spoolDir: dir })
    return this.#requesterMirror
  }
}

/** The manifest's display name, such as `ffmpeg 7:5.1.6-0+deb12u1, git 1:2.39.5-0+deb12u2`. */
function displayNameOf(packages: readonly IndexedPackage[], names: readonly string[], note: string): string {
  const requested = packages.filter(({ name }) => names.includes(name))
  const text = requested.map(({ name, version }) => `${name} ${version}`).join(', ')
  const maxLength = MAX_NAME_CHARS - note.length
  return (text.length <= maxLength ? text : names.join(', ').slice(0, maxLength)) + note
}
