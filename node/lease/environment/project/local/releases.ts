/** Finds the index that an installed distribution came from, and the files of its version that providers can install. */
import { mkdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { replaceFile } from '../../../../core/disk/replace-file.ts'
import { peekText } from '../../../../core/disk/text-file.ts'
import { cacheFolder } from '../../../../core/disk/user-folders.ts'
import { valueIn } from '../../../../core/text/json.ts'
import { digestOfText } from '../../layer-names.ts'
import type { ListedFile } from '../../package-index/pages.ts'
import { type IndexUse, isPypi } from '../declared.ts'
import { openServer, safeReason, withLogin } from '../fetch/downloads.ts'
import { isLinuxWheel, isOfVersion, isWheelForProviders } from '../fetch/release-files.ts'
import type { Distribution } from './distributions.ts'

const AT_ONCE = 8
const TIMEOUT_MS = 15_000

const Release = z.object({
  /** The position of its index. */
  index: z.number(),
  version: z.string(),
  /** A mirror has PyPI's packages, perhaps beside private ones. */
  kind: z.enum(['public', 'mirror', 'private']),
  /** The SHA-256 of each wheel that providers can install, or '' if the index lists none. */
  wheels: z.array(z.string()),
  sdist: z.string().optional(),
  /** Whether it has wheels, and all of them are for other systems. */
  lacksLinuxWheels: z.boolean()
})
export type Release = z.infer<typeof Release>

/** A string says why no index has the distribution. */
export type Releases = ReadonlyMap<string, Release | string>

const Cache = z.record(z.string(), z.object({ installed: z.string(), release: Release }))

/**
 * A release does not change, so each is looked up once.
 * @param prefix of the environment
 * @throws Error if an index does not answer
 */
export async function findReleases(
  distributions: readonly Distribution[],
  indexes: readonly IndexUse[],
  prefix: string,
  env: NodeJS.ProcessEnv
): Promise<Releases> {
  const key = digestOfText(JSON.stringify([prefix, indexes]))
  const file = join(cacheFolder(env), 'swarm', 'releases', `${key}.json`)
  const cache = new Map(Object.entries(Cache.safeParse(valueIn(peekText(file))).data ?? {}))
  const found = new Map<string, Release | string>()
  const waiting = distributions.filter(({ name, metadataSha256 }) => {
    const known = cache.get(name)
    if (known?.installed === metadataSha256) found.set(name, known.release)
    return !found.has(name)
  })
  if (waiting.length === 0) return found
  using search = new ReleaseSearch(indexes, env)
  const work = async (): Promise<void> => {
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      const release = await search.find(next)
      found.set(next.name, release)
      if (typeof release !== 'string') cache.set(next.name, { installed: next.metadataSha256, release })
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, work))
  // Without a cache, the next job only takes longer.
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
    // conda's builds can add to the version of their release, as in `75.6.0.post20241124`.
    const released = installer === 'conda' ? version.replace(/(\.post\d+|\+.*)$/, '') : version
    return typeof found === 'string' && released !== version ? await this.#find(distribution, released) : found
  }

  async #find(distribution: Distribution, version: string): Promise<Release | string> {
    const { name } = distribution
    let unusable: Release | undefined
    for (const index of this.#indexes.keys()) {
      const files = (await this.#list(index, name)).filter(({ filename }) => isOfVersion(filename, version))
      if (files.length === 0 || isOtherPackage(distribution, files)) continue
      const kind = await (this.#kinds[index] ??= this.#kindOf(index))
      const release = { index, version, kind, ...filesForProviders(files) }
      if (release.wheels.length > 0 || kind === 'private') return release
      unusable ??= release
    }
    return unusable ?? `your package indexes do not have the version ${version} that is installed`
  }

  async #kindOf(index: number): Promise<Release['kind']> {
    if (isPypi(this.#indexes[index]?.url ?? '')) return 'public'
    return (await this.#list(index, 'pip')).length > 0 ? 'mirror' : 'private'
  }

  async #list(index: number, name: string): Promise<ListedFile[]> {
    const signal = AbortSignal.any([this.#closed.signal, AbortSignal.timeout(TIMEOUT_MS)])
    try {
      return (await this.#servers[index]?.list(name, signal)) ?? []
    } catch (cause) {
      const host = URL.parse(this.#indexes[index]?.url ?? '')?.host || 'on this machine'
      throw new Error(`the package index ${host} cannot be read: ${safeReason(cause)}`, { cause })
    }
  }

  [Symbol.dispose](): void {
    this.#closed.abort()
    for (const server of this.#servers) server.close()
  }
}

/** After `pip install --index-url`, no setting names the index. A namesake's wheels then have other metadata. */
function isOtherPackage({ installer, tags, metadataSha256 }: Distribution, files: readonly ListedFile[]): boolean {
  if (!/^(pip|uv|poetry)/.test(installer)) return false
  const alike = files.filter(({ filename }) => tagsOf(filename).some((tag) => tags.includes(tag)))
  // A wheel that was built on this machine has metadata of its own.
  if (alike.length === 0 && files.some(({ filename }) => !filename.endsWith('.whl'))) return false
  const listed = (alike.length > 0 ? alike : files).flatMap(
    ({ 'core-metadata': hashes }) => (typeof hashes === 'object' && hashes?.['sha256']) || []
  )
  return listed.length > 0 && !listed.includes(metadataSha256)
}

/** A wheel's name joins several tags, as in `py2.py3-none-any`. */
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
