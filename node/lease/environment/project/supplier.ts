/**
 * Supplies the packages that providers' indexes lack, either from the uploaded directory or by fetching them on the
 * requester's machine. A package that cannot be fetched keeps its `problem` (the reason why providers cannot install
 * it) or its index, so that an unrelated package of the same name is never installed instead.
 */
import { existsSync, statSync } from 'node:fs'
import { copyFile, readdir, rm } from 'node:fs/promises'
import { basename, join, posix, relative, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { extract } from 'tar/extract'
import { ARCHIVE_LIMITS } from '../../../files/archive/limits.ts'
import { type Selection, selectEntries } from '../../../files/archive/select.ts'
import { SENT_FOLDER, type Supplied } from '../packages/supplied.ts'
import { rangeIn } from '../packages/version-ranges.ts'
import {
  type DeclaredPackage,
  extrasAndMarker,
  hashesIn,
  isVendor,
  type Origin,
  SWARM_CLIENT_PACKAGE,
  type ProjectFile,
  pytorchOptions
} from './declared.ts'
import { checkHash, download, expandVariables, openServer, messageWithoutUrls, withLogin } from './fetch/downloads.ts'
import { checkOut } from './fetch/git-source.ts'
import { PrivateIndexes } from './private-indexes.ts'
import { readPyproject, refuseBuildSources } from './pyproject.ts'
import { entriesIn, SourceStore } from './fetch/source-store.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'

export interface SupplyOptions {
  /** The user's environment variables, including credentials. */
  env: NodeJS.ProcessEnv
  /** Absolute paths that are never uploaded. */
  without?: readonly string[] | undefined
  /** The uploaded directory. Default: the working directory */
  root?: string | undefined
}

const BUILD_FILES = ['pyproject.toml', 'setup.py']
const REMOTE = /^((https?|ssh|git):\/\/|[\w.-]+@[\w.-]+:)/

/**
 * A package's location in the job (`kind`, `path`) and on this machine (`localPath`). The kinds are:
 * `project`: the working directory itself.
 * `editable`: another uploaded directory.
 * `sent`: a file or directory that is uploaded separately.
 * `choice`: an uploaded directory with the files of one package for several platforms.
 */
type PackageLocation = Pick<Supplied, 'kind' | 'path'> & { localPath: string; sentFrom?: string }

export async function supplyPackages(file: ProjectFile, dir: string, options: SupplyOptions): Promise<ProjectFile> {
  await using store = new SourceStore(options.env)
  return await new Supplier(file, resolve(dir), options, store).run()
}

class Supplier {
  readonly #file: ProjectFile & Required<Pick<ProjectFile, 'indexUses' | 'notes'>>
  readonly #dir: string
  readonly #options: SupplyOptions
  readonly #store: SourceStore
  /** A locally valid requirement line for each supplied package. */
  readonly #lines = new Map<DeclaredPackage, string>()
  readonly #checkouts = new Map<string, PackageLocation>()
  #uploadedFiles: Promise<string[]> | undefined

  constructor(file: ProjectFile, dir: string, options: SupplyOptions, store: SourceStore) {
    const packages = file.packages.map((each) => ({ ...each }))
    this.#file = { ...file, packages, indexUses: [...(file.indexUses ?? [])], notes: [] }
    this.#dir = dir
    this.#options = options
    this.#store = store
  }

  async run(): Promise<ProjectFile> {
    const { packages } = this.#file
    // The loop appends dependencies that have their own sources to `packages`.
    for (const each of packages)
      await this.#supply(each).catch((error: unknown) => this.#markNotSupplied(each, messageWithoutUrls(error)))
    const indexes = new PrivateIndexes(this.#file, this.#dir, this.#options.env, this.#store)
    for (const each of packages) {
      const { pinned } = each.indexes ?? {}
      if (pinned === undefined || isVendor(pinned) || each.problem !== undefined || each.name === 'ray') continue
      const constrained = { ...each, line: withAllRanges(each, packages) }
      const fetched = await indexes
        .fetchPinned(constrained, pinned)
        .catch((error: unknown) => this.#noteIndexFailure(error))
      Object.assign(each, fetched, { line: each.line })
    }
    if (indexes.searched.length > 0) await this.#search(indexes)
    return this.#file
  }

  async #search(indexes: PrivateIndexes): Promise<void> {
    const { packages } = this.#file
    const unpinned = packages.filter(
      ({ problem, indexes: packageIndexes }) => problem === undefined && packageIndexes?.pinned === undefined
    )
    const searched = unpinned.filter(
      ({ indexes: packageIndexes }) =>
        ![...(packageIndexes?.main ?? []), ...(packageIndexes?.extra ?? [])].some(isVendor)
    )
    const lines = searched.flatMap(({ name, line }) => (name === 'ray' ? [] : line.replace(/\s+--hash.*/, '')))
    const findLinksLines = packages.flatMap(({ supplied, sentFrom = '' }) =>
      supplied?.kind === 'choice'
        ? [`-f ${pathToFileURL(join(sentFrom, SENT_FOLDER, supplied.path)).href}`, `${supplied.name}`]
        : []
    )
    try {
      const found = await indexes.fetchSearched([...lines, ...findLinksLines, ...this.#lines.values()], packages)
      packages.push(...found.filter(({ name }) => !packages.some((each) => each.name === name && each.supplied)))
      for (const each of searched)
        if (each.indexes?.main !== undefined) each.indexes = { ...each.indexes, isFetched: true }
    } catch (error) {
      this.#noteIndexFailure(error)
      for (const each of packages)
        if (each.supplied !== undefined)
          this.#markNotSupplied(each, `its dependencies may be in a private index, and ${messageWithoutUrls(error)}`)
    }
  }

  #noteIndexFailure(error: unknown): void {
    this.#file.notes.push(
      `packages of a private index were not fetched, so providers must have them: ${messageWithoutUrls(error)}`
    )
  }

  #markNotSupplied(declared: DeclaredPackage, why: string): void {
    Object.assign(declared, { supplied: undefined, sentFrom: undefined })
    this.#lines.delete(declared)
    if (declared.indexes !== undefined) declared.indexes = { ...declared.indexes, isFetched: false }
    if (declared.problem !== undefined) declared.problem += `; ${why}`
    this.#file.notes.push(`${declared.name} cannot be sent with the job: ${why}`)
  }

  async #supply(declared: DeclaredPackage): Promise<void> {
    const { name, origin, isMention, isGuess } = declared
    if (origin === undefined || name === 'ray' || name === SWARM_CLIENT_PACKAGE) return
    const sameName = this.#file.packages.filter((each) => each.name === name)
    // `isMention` marks a package that has a configured source, but is not itself a dependency.
    const isWanted = origin.isLink === true || sameName.some((each) => each.isMention !== true)
    if (isMention === true && (!isWanted || sameName.some((each) => each.supplied ?? (each.origin && !each.isMention))))
      return
    const { localPath, sentFrom, ...location } = origin.isLink
      ? await this.#collectFindLinks(sameName)
      : await this.#locate(origin)
    const { extras = [], marker } = origin
    const range = origin.isLink ? sameName.flatMap(({ line }) => rangeIn(line) || []).join() : undefined
    declared.supplied = {
      ...location,
      name: isGuess ? undefined : name,
      extras,
      marker,
      range,
      isConstraint: isMention
    }
    if (declared.isRequested !== true) declared.supplied.isDetected = true
    declared.sentFrom = sentFrom
    if (location.kind === 'choice') return
    refuseBuildSources(localPath)
    if (origin.path !== undefined && this.#checkoutContaining(localPath) === undefined) declared.copyOf = localPath
    this.#lines.set(declared, `${pathToFileURL(localPath).href}${extras.length === 0 ? '' : `[${extras.join()}]`}`)
    if (this.#file.isComplete !== true && localPath !== this.#dir) await this.#addDependencies(declared, localPath)
  }

  /** Adds the dependencies that have their own sources. Providers resolve the rest. */
  async #addDependencies(parent: DeclaredPackage, folder: string): Promise<void> {
    const path = join(folder, 'pyproject.toml')
    if (!existsSync(path)) return
    const manifest = await readPyproject(path, { extras: parent.origin?.extras ?? [], groups: [], uses: [] })
    const needs = manifest.packages.filter((each) => each.isMention !== true && each.folder !== '.')
    parent.needs = needs.map(({ name }) => name)
    const checkout = this.#checkoutContaining(folder)
    // An index's name selects the credentials sent to it, so only the user's own files may define one.
    if (checkout === undefined)
      this.#file.indexUses.push(...(manifest.indexUses ?? []).map((each) => ({ ...each, role: 'explicit' as const })))
    const hasSource = (each: DeclaredPackage): boolean =>
      !each.isMention && (each.problem ?? each.indexes?.pinned) !== undefined
    for (const each of needs.filter(hasSource)) {
      if (this.#file.packages.some((other) => other.name === each.name && hasSource(other))) continue
      if (checkout !== undefined) refuseLocalAccess(each)
      const absolutePath = each.folder === undefined ? undefined : resolve(folder, each.folder)
      // A third-party repository must not be able to select files on this machine.
      if (
        absolutePath !== undefined &&
        checkout !== this.#checkoutContaining(resolve(absolutePath, each.origin?.subdirectory ?? ''))
      )
        throw new Error(`it depends on ${each.folder}, outside its repository`)
      this.#file.packages.push(
        absolutePath === undefined
          ? each
          : { ...each, folder: absolutePath, origin: { ...each.origin, path: absolutePath } }
      )
      this.#file.options = [...this.#file.options, ...pytorchOptions(each.indexes?.pinned)]
    }
  }

  #checkoutContaining(path: string): PackageLocation | undefined {
    return [...this.#checkouts.values()].find(({ localPath }) => isWithin(resolve(path), resolve(localPath)))
  }

  async #locate({ git, ref = 'HEAD', url, path = '', subdirectory = '', hashes }: Origin): Promise<PackageLocation> {
    const { env } = this.#options
    if (git !== undefined) {
      const fill = async (targetDir: string): Promise<string[]> =>
        await checkOut(expandVariables(git, env), ref, targetDir, env)
      return subdirectoryOf(await this.#checkout(`${git} ${ref}`, fill), subdirectory)
    }
    if (url === undefined)
      return await this.#locateLocal(resolve(this.#dir, expandVariables(path, env), subdirectory), hashes)
    const address = withLogin(url, env)
    using server = openServer(address, false, env)
    const name = basename(decodeURIComponent(new URL(address).pathname))
    const extension = /\.(whl|zip|tgz|tar(\.\w+)?)$/.test(name) ? '' : /\/zip(ball)?\//.test(url) ? '.zip' : '.tar.gz'
    const file = join(await this.#store.scratch(), `${name}${extension}`)
    await download(server, address, file)
    await checkHash(file, hashes)
    if (subdirectory === '') return await this.#locateLocal(file)
    if (file.endsWith('.zip')) throw new Error('a subdirectory needs a git or .tar.gz URL')
    const unpack = async (cwd: string): Promise<string[]> => {
      await extract({ file, cwd, strip: 1 })
      return (await entriesIn(cwd)).map((each) => each.path)
    }
    return subdirectoryOf(await this.#checkout(url, unpack), subdirectory)
  }

  async #checkout(key: string, fill: (targetDir: string) => Promise<string[]>): Promise<PackageLocation> {
    const cached = this.#checkouts.get(key)
    if (cached !== undefined) return cached
    const localPath = await this.#store.scratch()
    const { id, folder } = await this.#store.addTree(localPath, await fill(localPath))
    const location: PackageLocation = { kind: 'sent', path: id, localPath, sentFrom: folder }
    this.#checkouts.set(key, location)
    return location
  }

  async #locateLocal(localPath: string, hashes?: string[]): Promise<PackageLocation> {
    if (localPath === this.#dir) return { kind: 'project', path: '.', localPath }
    if (!existsSync(localPath)) throw new Error('that path does not exist')
    const checkout = this.#checkoutContaining(localPath)
    if (checkout !== undefined) return subdirectoryOf(checkout, relative(checkout.localPath, localPath))
    if (statSync(localPath).isFile()) {
      if (!/\.(whl|zip|tgz|tar(\.\w+)?)$/.test(localPath)) throw new Error('that file is not a package')
      await checkHash(localPath, hashes)
      const { id, folder } = await this.#store.add(
        async (targetDir) => await copyFile(localPath, join(targetDir, basename(localPath)))
      )
      return { kind: 'sent', path: `${id}/${basename(localPath)}`, localPath, sentFrom: folder }
    }
    if (!BUILD_FILES.some((name) => existsSync(join(localPath, name))))
      throw new Error(
        'that directory has no pyproject.toml or setup.py. If it is a submodule, run `git submodule update --init`'
      )
    const path = relative(this.#dir, localPath)
    const { root = this.#dir } = this.#options
    const upload = await (this.#uploadedFiles ??= this.#select(root).then(filesIn))
    if (BUILD_FILES.some((name) => upload.includes(relative(root, join(localPath, name)))))
      return { kind: 'editable', path, localPath }
    // Exclude the working directory, which is uploaded anyway, unless it is part of this package.
    const excludedDirs = existsSync(join(this.#dir, '__init__.py')) ? [] : [this.#dir]
    const selection = await this.#select(localPath, ...excludedDirs)
    const absoluteLinks = selection.entries.flatMap(({ path, target }) => (target === undefined ? [] : path))
    for (const link of [...selection.outerLinks, ...absoluteLinks])
      this.#file.notes.push(
        `the package in ${path} is sent without ${link}, a link that is absolute or leads out of it; replace it by a copy`
      )
    const { id, folder } = await this.#store.addTree(localPath, filesIn(selection))
    return { kind: 'sent', path: id, localPath, sentFrom: folder }
  }

  /** Collects one package's files from the `--find-links` directories. */
  async #collectFindLinks(sameName: readonly DeclaredPackage[]): Promise<PackageLocation> {
    const { id, folder } = await this.#store.add(async (targetDir) => {
      for (const { origin: { path, isLink } = {} } of sameName)
        if (isLink && path !== undefined) await copyFile(resolve(this.#dir, path), join(targetDir, basename(path)))
      const hashes = sameName.flatMap(({ line }) => hashesIn(line))
      for (const name of await readdir(targetDir))
        await checkHash(join(targetDir, name), hashes).catch(async () => await rm(join(targetDir, name)))
    })
    return { kind: 'choice', path: id, localPath: '', sentFrom: folder }
  }

  async #select(folder: string, ...others: string[]): Promise<Selection> {
    const without = [...(this.#options.without ?? []), ...others]
    return await selectEntries(folder, { maxEntries: ARCHIVE_LIMITS.maxEntries, without })
  }
}

function filesIn({ entries }: Selection): string[] {
  return entries.flatMap(({ path, type }) => (type === 'folder' ? [] : path))
}

/**
 * Combines the version ranges that several files give a package, since only one version is uploaded. An exact pin wins.
 */
function withAllRanges({ name, line }: DeclaredPackage, all: readonly DeclaredPackage[]): string {
  const isPin = (text: string): boolean => /^==[^,*]+$/.test(rangeIn(text))
  const { marker } = extrasAndMarker(line)
  const lines = all.flatMap((each) => (each.name === name && each.line !== '' ? each.line : []))
  const sameName = lines.filter((each) => [undefined, marker].includes(extrasAndMarker(each).marker))
  if (sameName.length < 2 || isPin(line)) return line
  const ranges = sameName.filter(isPin).length > 0 ? sameName.filter(isPin).slice(0, 1) : sameName
  return `${name}${ranges.flatMap((each) => rangeIn(each) || []).join()}${marker === undefined ? '' : ` ; ${marker}`}`
}

/** Throws if a fetched package's source refers to the user's environment variables or files, which would leak them. */
function refuseLocalAccess({ name, origin: { git, url, path } = {}, indexes }: DeclaredPackage): void {
  const address = git ?? url ?? indexes?.pinned
  const hasVariable = [address, path].some((each) => each?.includes('${'))
  if (hasVariable || (address !== undefined && !REMOTE.test(address)))
    throw new Error(
      `its source for ${name} names a ${hasVariable ? 'variable' : 'path'} of this machine: declare that source in your own project, or add --with '${name} @ URL'`
    )
}

function subdirectoryOf(location: PackageLocation, subdirectory: string): PackageLocation {
  if (posix.normalize(subdirectory).startsWith('..')) throw new Error('its subdirectory is outside its repository')
  return {
    ...location,
    path: posix.join(location.path, subdirectory),
    localPath: join(location.localPath, subdirectory)
  }
}
