/** Finds the index that an installed distribution came from, and the files of its version that providers can install. */
import { mkdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import pMap from 'p-map'
import * as z from 'zod'
import { replaceFile } from '../../../../core/disk/replace-file.ts'
import { peekText } from '../../../../core/disk/text-file.ts'
import { cacheFolder } from '../../../../core/disk/user-folders.ts'
import { tryParseJson } from '../../../../core/text/json.ts'
import { digestOfText } from '../../layer-names.ts'
import type { ListedFile } from '../../package-index/pages.ts'
import { type IndexUse, isPypi } from '../declared.ts'
import { openServer, messageWithoutUrls, withLogin } from '../fetch/downloads.ts'
import { isLinuxWheel, isOfVersion, isWheelForProviders } from '../fetch/release-files.ts'
import type { Distribution } from './distributions.ts'

const MAX_CONCURRENT_LOOKUPS = 8
const TIMEOUT_MS = 15_000
/** A busy machine can miss the timeout, and an index can drop one connection of many. */
const MAX_ATTEMPTS = 2

const Release = z.object({
  /** The position of the release's index in the list of indexes. */
  index: z.number(),
  version: z.string(),
  /** A mirror serves PyPI's packages, and possibly private ones too. */
  kind: z.enum(['public', 'mirror', 'private']),
  /** The SHA-256 of each wheel that providers can install, or '' if the index lists none. */
  wheels: z.array(z.string()),
  sdist: z.string().optional(),
  /** True if the release has wheels, but none for Linux. */
  lacksLinuxWheels: z.boolean()
})
export type Release = z.infer<typeof Release>

/** Keyed by distribution name. A string value is the reason why no index has the distribution. */
export type Releases = ReadonlyMap<string, Release | string>

/** Keyed by distribution name. `installed` is the SHA-256 of the installed metadata. */
const Cache = z.record(z.string(), z.object({ installed: z.string(), release: Release }))

/**
 * Looks up the release of each distribution. Releases are immutable, so results are cached on disk.
 * @param prefix the Python environment's root directory
 * @throws Error if an index cannot be read
 */
export async function findReleases(
  distributions: readonly Distribution[],
  indexes: readonly IndexUse[],
  prefix: string,
  env: NodeJS.ProcessEnv
): Promise<Releases> {
  const key = digestOfText(JSON.stringify([prefix, indexes]))
  const file = join(cacheFolder(env), 'swarm', 'releases', `${key}.json`)
  const cache = new Map(Object.entries(Cache.safeParse(tryParseJson(peekText(file))).data ?? {}))
  const found = new Map<string, Release | string>()
  const pending = distributions.filter(({ name, metadataSha256 }) => {
    const cached = cache.get(name)
    if (cached?.installed === metadataSha256) found.set(name, cached.release)
    return !found.has(name)
  })
  if (pending.length === 0) return found
  using search = new ReleaseSearch(indexes, env)
  const lookUp = async (distribution: Distribution): Promise<void> => {
    const { name, metadataSha256 } = distribution
    const release = await search.find(distribution)
    found.set(name, release)
    if (typeof release !== 'string') cache.set(name, { installed: metadataSha256, release })
  }
  await pMap(pending, lookUp, { concurrency: MAX_CONCURRENT_LOOKUPS })
  // Ignore write errors: a missing cache only slows down the next job.
  await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    .then(async () => await replaceFile(file, JSON.stringify(Object.fromEntries(cache)), { isDurable: false }))
    .catch(() => undefined)
  return found
}

class ReleaseSearch implements Disposable {
  readonly #indexes: readonly IndexUse[]
  readonly #servers: Array<ReturnType<typeof openServer>>
  readonly #kinds: Array<Promise<Release['kind']>> = []
  readonly #closed = new AbortController()

  constructor(indexes: readonly IndexUse[], env: NodeJS.ProcessEnv) {
    this.#indexes = indexes
    this.#servers = indexes.map(({ url, name, role }) => openServer(withLogin(url, env, name), role !== 'links', env))
  }

  async find(distribution: Distribution): Promise<Release | string> {
    const { installer, version } = distribution
    const found = await this.#find(distribution, version)
    // conda builds can append a suffix to the upstream version, as in `75.6.0.post20241124`.
    const upstreamVersion = installer === 'conda' ? version.replace(/(\.post\d+|\+.*)$/, '') : version
    return typeof found === 'string' && upstreamVersion !== version
      ? await this.#find(distribution, upstreamVersion)
      : found
  }

  async #find(distribution: Distribution, wanted: string): Promise<Release | string> {
    const { name } = distribution
    let unusable: Release | undefined
    for (const index of this.#indexes.keys()) {
      const listed = await this.#list(index, name)
      const version = distribution.installer === 'conda' ? wheelVersion(listed, wanted) : wanted
      const files = listed.filter(({ filename }) => isOfVersion(filename, version))
      if (files.length === 0 || isOtherPackage(distribution, files)) continue
      const kind = await (this.#kinds[index] ??= this.#kindOf(index))
      const release = { index, version, kind, ...filesForProviders(files) }
      if (kind === 'private' && !mayComeFrom(distribution, files))
        return (await this.#publicOriginal(name, release).catch(() => undefined)) ?? release
      if (release.wheels.length > 0 || kind === 'private') return release
      unusable ??= release
    }
    return unusable ?? `your package indexes do not have the version ${wanted} that is installed`
  }

  /** The default index's release, if a private index only holds copies of its wheels. Those need no upload. */
  async #publicOriginal(name: string, { version, wheels }: Release): Promise<Release | undefined> {
    const index = this.#indexes.length - 1
    const kind = await (this.#kinds[index] ??= this.#kindOf(index))
    if (kind === 'private' || wheels.length === 0 || wheels.includes('')) return undefined
    const files = (await this.#list(index, name)).filter(({ filename }) => isOfVersion(filename, version))
    const original = { index, version, kind, ...filesForProviders(files) }
    return wheels.every((hash) => original.wheels.includes(hash)) ? original : undefined
  }

  async #kindOf(index: number): Promise<Release['kind']> {
    if (isPypi(this.#indexes[index]?.url ?? '')) return 'public'
    return (await this.#list(index, 'pip')).length > 0 ? 'mirror' : 'private'
  }

  async #list(index: number, name: string, attempt = 1): Promise<ListedFile[]> {
    const signal = AbortSignal.any([this.#closed.signal, AbortSignal.timeout(TIMEOUT_MS)])
    try {
      return (await this.#servers[index]?.list(name, signal)) ?? []
    } catch (cause) {
      if (attempt < MAX_ATTEMPTS && !this.#closed.signal.aborted) return await this.#list(index, name, attempt + 1)
      const host = URL.parse(this.#indexes[index]?.url ?? '')?.host || 'on this machine'
      throw new Error(`the package index ${host} cannot be read: ${messageWithoutUrls(cause)}`, { cause })
    }
  }

  [Symbol.dispose](): void {
    this.#closed.abort()
    for (const server of this.#servers) server.close()
  }
}

/** Wheels can add a build number to conda's version, as in OpenCV's `4.13.0.90`. The newest build is taken. */
function wheelVersion(files: readonly ListedFile[], version: string): string {
  if (files.some(({ filename }) => isOfVersion(filename, version))) return version
  const builds = files
    .flatMap(({ filename }) => (isWheelForProviders(filename) && filename.split('-')[1]) || [])
    .filter((each) => each.replace(/(?<=\..+\..+)\.\d+$|\.post\d+$/, '') === version)
  return builds.sort((a, b) => b.localeCompare(a, 'en', { numeric: true }))[0] ?? version
}

/**
 * Detects an unrelated package of the same name, by comparing metadata hashes. This is needed because `pip install
 * --index-url` leaves no record of the index that it used.
 */
function isOtherPackage({ installer, tags, metadataSha256 }: Distribution, files: readonly ListedFile[]): boolean {
  if (!/^(pip|uv|poetry)/.test(installer)) return false
  const sameTagWheels = files.filter(({ filename }) => tagsOf(filename).some((tag) => tags.includes(tag)))
  // The installed wheel may have been built locally from an sdist, so its metadata would not match.
  if (sameTagWheels.length === 0 && files.some(({ filename }) => !filename.endsWith('.whl'))) return false
  const listedHashes = (sameTagWheels.length > 0 ? sameTagWheels : files).flatMap(
    ({ 'core-metadata': hashes }) => (typeof hashes === 'object' && hashes?.['sha256']) || []
  )
  return listedHashes.length > 0 && !listedHashes.includes(metadataSha256)
}

/** Whether one of these files can be the installed one. If so, no public index needs to learn the name. */
function mayComeFrom({ tags }: Distribution, files: readonly ListedFile[]): boolean {
  return (
    tags.length === 0 ||
    files.some(({ filename }) => !filename.endsWith('.whl') || tagsOf(filename).some((tag) => tags.includes(tag)))
  )
}

/** Expands the compressed tags in a wheel's file name, such as `py2.py3-none-any`. */
function tagsOf(filename: string): string[] {
  const [, pythons = '', abi, platforms = ''] = /-([^-]+)-([^-]+)-([^-]+)\.whl$/.exec(filename) ?? []
  return pythons.split('.').flatMap((python) => platforms.split('.').map((platform) => `${python}-${abi}-${platform}`))
}

function filesForProviders(files: readonly ListedFile[]): Pick<Release, 'wheels' | 'sdist' | 'lacksLinuxWheels'> {
  const { wheels = [], sdists = [] } = Object.groupBy(files, ({ filename }) =>
    filename.endsWith('.whl') ? 'wheels' : 'sdists'
  )
  const forLinux = wheels.filter(({ filename }) => isLinuxWheel(filename))
  const sha256 = ({ hashes }: ListedFile): string => hashes['sha256'] ?? ''
  return {
    wheels: forLinux.filter(({ filename }) => isWheelForProviders(filename)).map(sha256),
    sdist: sdists.map(sha256)[0],
    lacksLinuxWheels: wheels.length > 0 && forLinux.length === 0
  }
}
