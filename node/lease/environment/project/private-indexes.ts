/**
 * Downloads packages from a project's private indexes on the requester's machine. Without a lock file, the requester's
 * uv resolves the versions.
 */
import { rm, writeFile } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseRequirements } from '../packages/requirements.ts'
import { indexId } from '../packages/optional-requirements.ts'
import {
  constraintsAmong,
  type DeclaredPackage,
  hashesIn,
  type IndexUse,
  isVendor,
  type ProjectFile
} from './declared.ts'
import { checkHash, download, openServer, withLogin } from './fetch/downloads.ts'
import { runUv } from './fetch/local-uv.ts'
import { isOfVersion, isWheelForProviders } from './fetch/release-files.ts'
import { pinnedPython } from './python-version.ts'
import type { SourceStore } from './fetch/source-store.ts'

const TIMEOUT_MS = 5 * 60_000

export class PrivateIndexes {
  readonly #file: ProjectFile
  readonly #dir: string
  readonly #env: NodeJS.ProcessEnv
  readonly #store: SourceStore
  readonly #mirrorChecks = new Map<string, Promise<void>>()

  constructor(file: ProjectFile, dir: string, env: NodeJS.ProcessEnv, store: SourceStore) {
    this.#file = file
    this.#dir = dir
    this.#env = env
    this.#store = store
  }

  /** The indexes from which any package may come, also as a dependency. */
  get searched(): IndexUse[] {
    const { indexUses = [], isComplete } = this.#file
    return isComplete ? [] : indexUses.filter(({ url, role }) => role !== 'explicit' && !isVendor(url))
  }

  /** Fetches a package that is pinned to an index. */
  async fetchPinned(declared: DeclaredPackage, url: string): Promise<DeclaredPackage> {
    const configured = this.#file.indexUses?.find((each) => indexId(each.url) === indexId(url))
    const index = configured ?? { url, role: URL.canParse(url) ? 'explicit' : 'links' }
    await this.#refuseMirror(index)
    const [{ text = '', version: locked = '' } = {}] = parseRequirements(declared.line)
    const [withoutMarker = '', marker] = text.split(';')
    const version =
      locked || (await this.#resolve([withoutMarker], [{ ...index, role: 'default' }], '--no-deps'))[0]?.version
    const upload = await this.#fetch(index, declared.name, version ?? '', hashesIn(declared.line), marker?.trim())
    return { ...declared, ...upload, indexes: { pinned: url, isFetched: true } }
  }

  /**
   * Fetches every package that uv resolves from the searched indexes.
   * @param lines the requirements to install, in the form that is valid on this machine
   */
  async fetchSearched(lines: readonly string[], packages: readonly DeclaredPackage[]): Promise<DeclaredPackage[]> {
    for (const index of this.searched) await this.#refuseMirror(index)
    const fetched: DeclaredPackage[] = []
    for (const { name, version, from } of await this.#resolve(lines, this.searched)) {
      const index = this.searched.find((each) => indexId(this.#address(each)) === indexId(from))
      if (index === undefined) continue
      const hashes = packages.flatMap((each) => (each.name === name ? hashesIn(each.line) : []))
      fetched.push({ name, line: '', isMention: true, ...(await this.#fetch(index, name, version, hashes)) })
    }
    return fetched
  }

  /**
   * Rejects a PyPI mirror, since every job would then upload all its packages, even torch. Providers verify those
   * packages by hash instead.
   */
  async #refuseMirror(index: IndexUse): Promise<void> {
    const check = async (): Promise<void> => {
      using server = this.#open(index)
      if ((await server.list('pip', AbortSignal.timeout(15_000))).length > 0) throw new Error('it also mirrors PyPI')
    }
    if (!this.#mirrorChecks.has(index.url)) this.#mirrorChecks.set(index.url, check())
    await this.#mirrorChecks.get(index.url)
  }

  async #fetch(
    index: IndexUse,
    name: string,
    version: string,
    hashes: string[],
    marker?: string
  ): Promise<Pick<DeclaredPackage, 'supplied' | 'sentFrom'>> {
    using server = this.#open(index)
    const files = (await server.list(name, AbortSignal.timeout(TIMEOUT_MS))).filter(
      ({ filename }) => isOfVersion(filename, version) && (isWheelForProviders(filename) || !filename.endsWith('.whl'))
    )
    const { id, folder } = await this.#store.add(async (targetDir) => {
      let verifiedCount = 0
      for (const { filename, url } of files) {
        const file = join(targetDir, basename(filename))
        await download(server, url, file)
        await checkHash(file, hashes).then(
          () => verifiedCount++,
          async () => await rm(file)
        )
      }
      if (verifiedCount === 0)
        throw new Error(
          `it has no file of ${name} ${version} ${files.length === 0 ? 'for Linux' : 'with the locked hash'}`
        )
    })
    return { supplied: { name, kind: 'choice', path: id, marker, isConstraint: true }, sentFrom: folder }
  }

  #address({ url, name }: IndexUse): string {
    const address = withLogin(url, this.#env, name)
    return URL.canParse(address) ? address : pathToFileURL(resolve(this.#dir, address)).href
  }

  #open(index: IndexUse): ReturnType<typeof openServer> {
    return openServer(this.#address(index), index.role !== 'links', this.#env)
  }

  async #resolve(
    lines: readonly string[],
    indexes: readonly IndexUse[],
    ...flags: string[]
  ): Promise<Array<Record<'name' | 'version' | 'from', string>>> {
    const urlsWithRole = (role: IndexUse['role']): string[] =>
      indexes.flatMap((each) => (each.role === role ? this.#address(each) : []))
    const defaults = urlsWithRole('default')
    const userDefaultIndex = this.#env['UV_DEFAULT_INDEX'] ?? this.#env['UV_INDEX_URL'] ?? this.#env['PIP_INDEX_URL']
    // Pass index URLs in environment variables, since other users of this machine can read command-line arguments.
    const env = {
      ...this.#env,
      UV_INDEX_URL: undefined,
      UV_EXTRA_INDEX_URL: undefined,
      UV_DEFAULT_INDEX: defaults.at(-1) ?? userDefaultIndex,
      UV_INDEX: [...urlsWithRole('first'), ...defaults.slice(0, -1)].join(' ') || undefined,
      UV_FIND_LINKS: urlsWithRole('links').join() || undefined
    }
    const cwd = await this.#store.scratch()
    const { options, overrides = [] } = this.#file
    await writeFile(join(cwd, 'limits.txt'), constraintsAmong(options).join('\n'))
    await writeFile(join(cwd, 'overrides.txt'), overrides.join('\n'))
    const python = (await pinnedPython(this.#dir)) ?? this.#file.python ?? '3.11'
    const commandLine = `pip compile - -c limits.txt --overrides overrides.txt --no-config --no-sources --no-header --no-annotate --emit-index-annotation --python-platform linux --python-version ${python}`
    const result = await runUv([...commandLine.split(' '), ...flags], { cwd, env, input: lines.join('\n') })
    if (result.problem !== undefined) throw new Error(result.problem)
    const pins = result.stdout.matchAll(/^([\w.-]+)==(\S+).*\n\s+# from (\S+)/gm)
    return [...pins].map(([, name = '', version = '', from = '']) => ({ name, version, from }))
  }
}
