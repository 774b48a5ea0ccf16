/**
 * Supplies the packages that no provider's index has: from the upload, or fetched on the requester's machine. One that
 * cannot be had keeps its `problem` or its index, so that no namesake takes its place.
 */
import { existsSync, statSync } from 'node:fs'
import { copyFile, readdir, rm } from 'node:fs/promises'
import { basename, join, posix, relative, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { extract } from 'tar/extract'
import { ARCHIVE_LIMITS } from '../../../files/archive/limits.ts'
import { selectEntries } from '../../../files/archive/select.ts'
import { SENT_FOLDER, type Supplied } from '../packages/supplied.ts'
import { rangeIn } from '../packages/version-ranges.ts'
import {
  type Declared,
  extrasAndMarker,
  hashesIn,
  isVendor,
  type Origin,
  OWN_PACKAGE,
  type ProjectFile,
  pytorchOptions
} from './declared.ts'
import { checkHash, download, expanded, openServer, safeReason, withLogin } from './fetch/downloads.ts'
import { checkOut } from './fetch/git-source.ts'
import { PrivateIndexes } from './private-indexes.ts'
import { readPyproject, refuseBuildSources } from './pyproject.ts'
import { entriesIn, SourceStore } from './fetch/source-store.ts'

export interface SupplyOptions {
  /** The user's variables, with her credentials. */
  env: NodeJS.ProcessEnv
  /** Absolute paths that are never sent. */
  without?: readonly string[] | undefined
}

const BUILD_FILES = ['pyproject.toml', 'setup.py']
const REMOTE = /^((https?|ssh|git):\/\/|[\w.-]+@[\w.-]+:)/

/** Where a job finds a package, and where it is on this machine. */
type Place = Pick<Supplied, 'kind' | 'path'> & { here: string; sentFrom?: string }

export async function supply(file: ProjectFile, dir: string, options: SupplyOptions): Promise<ProjectFile> {
  await using store = new SourceStore(options.env)
  return await new Supplier(file, resolve(dir), options, store).run()
}

class Supplier {
  readonly #file: ProjectFile & Required<Pick<ProjectFile, 'indexUses' | 'notes'>>
  readonly #dir: string
  readonly #options: SupplyOptions
  readonly #store: SourceStore
  /** The supplied packages as requirements for this machine. */
  readonly #lines = new Map<Declared, string>()
  readonly #checkouts = new Map<string, Place>()
  #upload: Promise<string[]> | undefined

  constructor(file: ProjectFile, dir: string, options: SupplyOptions, store: SourceStore) {
    const packages = file.packages.map((each) => ({ ...each }))
    this.#file = { ...file, packages, indexUses: [...(file.indexUses ?? [])], notes: [] }
    this.#dir = dir
    this.#options = options
    this.#store = store
  }

  async run(): Promise<ProjectFile> {
    const { packages } = this.#file
    // The list grows by the dependencies that have sources of their own.
    for (const each of packages)
      await this.#supply(each).catch((error: unknown) => this.#withdraw(each, safeReason(error)))
    const indexes = new PrivateIndexes(this.#file, this.#dir, this.#options.env, this.#store)
    for (const each of packages) {
      const { pinned } = each.indexes ?? {}
      if (pinned === undefined || isVendor(pinned) || each.problem !== undefined || each.name === 'ray') continue
      const asked = { ...each, line: withAllRanges(each, packages) }
      const fetched = await indexes.fetchPinned(asked, pinned).catch((error: unknown) => this.#noteIndex(error))
      Object.assign(each, fetched, { line: each.line })
    }
    if (indexes.searched.length > 0) await this.#search(indexes)
    return this.#file
  }

  async #search(indexes: PrivateIndexes): Promise<void> {
    const { packages } = this.#file
    const open = packages.filter(({ problem, indexes: own }) => problem === undefined && own?.pinned === undefined)
    const searched = open.filter(({ indexes: own }) => ![...(own?.main ?? []), ...(own?.extra ?? [])].some(isVendor))
    const lines = searched.flatMap(({ name, line }) => (name === 'ray' ? [] : line.replace(/\s+--hash.*/, '')))
    const chosen = packages.flatMap(({ supplied, sentFrom = '' }) =>
      supplied?.kind === 'choice'
        ? [`-f ${pathToFileURL(join(sentFrom, SENT_FOLDER, supplied.path)).href}`, `${supplied.name}`]
        : []
    )
    try {
      const found = await indexes.fetchSearched([...lines, ...chosen, ...this.#lines.values()], packages)
      packages.push(...found.filter(({ name }) => !packages.some((each) => each.name === name && each.supplied)))
      for (const each of searched)
        if (each.indexes?.main !== undefined) each.indexes = { ...each.indexes, isFetched: true }
    } catch (error) {
      this.#noteIndex(error)
      for (const each of packages)
        if (each.supplied !== undefined)
          this.#withdraw(each, `its dependencies may be in a private index, and ${safeReason(error)}`)
    }
  }

  #noteIndex(error: unknown): void {
    this.#file.notes.push(
      `packages of a private index were not fetched, so providers must have them: ${safeReason(error)}`
    )
  }

  #withdraw(declared: Declared, why: string): void {
    Object.assign(declared, { supplied: undefined, sentFrom: undefined })
    this.#lines.delete(declared)
    if (declared.indexes !== undefined) declared.indexes = { ...declared.indexes, isFetched: false }
    if (declared.problem !== undefined) declared.problem += `; ${why}`
    this.#file.notes.push(`${declared.name} cannot be sent with the job: ${why}`)
  }

  async #supply(declared: Declared): Promise<void> {
    const { name, origin, isMention, isGuess } = declared
    if (origin === undefined || name === 'ray' || name === OWN_PACKAGE) return
    const same = this.#file.packages.filter((each) => each.name === name)
    const isWanted = origin.isLink === true || same.some((each) => each.isMention !== true)
    if (isMention === true && (!isWanted || same.some((each) => each.supplied ?? (each.origin && !each.isMention))))
      return
    const { here, sentFrom, ...place } = origin.isLink ? await this.#links(same) : await this.#place(origin)
    const { extras = [], marker } = origin
    const range = origin.isLink ? same.flatMap(({ line }) => rangeIn(line) || []).join() : undefined
    declared.supplied = { ...place, name: isGuess ? undefined : name, extras, marker, range, isConstraint: isMention }
    if (declared.isRequested !== true) declared.supplied.isDetected = true
    declared.sentFrom = sentFrom
    if (place.kind === 'choice') return
    refuseBuildSources(here)
    if (origin.path !== undefined && this.#checkoutWith(here) === undefined) declared.copyOf = here
    this.#lines.set(declared, `${pathToFileURL(here).href}${extras.length === 0 ? '' : `[${extras.join()}]`}`)
    if (this.#file.isComplete !== true && here !== this.#dir) await this.#addDependencies(declared, here)
  }

  /** Providers find the other dependencies themselves. */
  async #addDependencies(parent: Declared, folder: string): Promise<void> {
    const path = join(folder, 'pyproject.toml')
    if (!existsSync(path)) return
    const own = await readPyproject(path, { extras: parent.origin?.extras ?? [], groups: [], uses: [] })
    const needs = own.packages.filter((each) => each.isMention !== true && each.folder !== '.')
    parent.needs = needs.map(({ name }) => name)
    const checkout = this.#checkoutWith(folder)
    // The name of an index selects a login, so only the user's own files may give one.
    if (checkout === undefined)
      this.#file.indexUses.push(...(own.indexUses ?? []).map((each) => ({ ...each, role: 'explicit' as const })))
    const hasSource = (each: Declared): boolean =>
      !each.isMention && (each.problem ?? each.indexes?.pinned) !== undefined
    for (const each of needs.filter(hasSource)) {
      if (this.#file.packages.some((other) => other.name === each.name && hasSource(other))) continue
      if (checkout !== undefined) refuseLocalAccess(each)
      const moved = each.folder === undefined ? undefined : resolve(folder, each.folder)
      // Someone else's repository must not choose files of this machine.
      if (moved !== undefined && checkout !== this.#checkoutWith(resolve(moved, each.origin?.subdirectory ?? '')))
        throw new Error(`it depends on ${each.folder}, outside its repository`)
      this.#file.packages.push(
        moved === undefined ? each : { ...each, folder: moved, origin: { ...each.origin, path: moved } }
      )
      this.#file.options = [...this.#file.options, ...pytorchOptions(each.indexes?.pinned)]
    }
  }

  #checkoutWith(path: string): Place | undefined {
    return [...this.#checkouts.values()].find(({ here }) => !relative(here, path).startsWith('..'))
  }

  async #place({ git, ref = 'HEAD', url, path = '', subdirectory = '', hashes }: Origin): Promise<Place> {
    const { env } = this.#options
    if (git !== undefined) {
      const fill = async (into: string): Promise<string[]> => await checkOut(expanded(git, env), ref, into, env)
      return within(await this.#checkout(`${git} ${ref}`, fill), subdirectory)
    }
    if (url === undefined) return await this.#local(resolve(this.#dir, expanded(path, env), subdirectory), hashes)
    const address = withLogin(url, env)
    using server = openServer(address, false, env)
    const name = basename(decodeURIComponent(new URL(address).pathname))
    const ending = /\.(whl|zip|tgz|tar(\.\w+)?)$/.test(name) ? '' : /\/zip(ball)?\//.test(url) ? '.zip' : '.tar.gz'
    const file = join(await this.#store.scratch(), `${name}${ending}`)
    await download(server, address, file)
    await checkHash(file, hashes)
    if (subdirectory === '') return await this.#local(file)
    if (file.endsWith('.zip')) throw new Error('a subdirectory needs a git or .tar.gz URL')
    const unpack = async (cwd: string): Promise<string[]> => {
      await extract({ file, cwd, strip: 1 })
      return (await entriesIn(cwd)).map((each) => each.path)
    }
    return within(await this.#checkout(url, unpack), subdirectory)
  }

  async #checkout(key: string, fill: (into: string) => Promise<string[]>): Promise<Place> {
    const known = this.#checkouts.get(key)
    if (known !== undefined) return known
    const here = await this.#store.scratch()
    const { id, folder } = await this.#store.addTree(here, await fill(here))
    const place: Place = { kind: 'sent', path: id, here, sentFrom: folder }
    this.#checkouts.set(key, place)
    return place
  }

  async #local(here: string, hashes?: string[]): Promise<Place> {
    if (here === this.#dir) return { kind: 'project', path: '.', here }
    if (!existsSync(here)) throw new Error('that path does not exist')
    const checkout = this.#checkoutWith(here)
    if (checkout !== undefined) return within(checkout, relative(checkout.here, here))
    if (statSync(here).isFile()) {
      if (!/\.(whl|zip|tgz|tar(\.\w+)?)$/.test(here)) throw new Error('that file is not a package')
      await checkHash(here, hashes)
      const { id, folder } = await this.#store.add(async (into) => await copyFile(here, join(into, basename(here))))
      return { kind: 'sent', path: `${id}/${basename(here)}`, here, sentFrom: folder }
    }
    if (!BUILD_FILES.some((name) => existsSync(join(here, name))))
      throw new Error(
        'that directory has no pyproject.toml or setup.py. If it is a submodule, run `git submodule update --init`'
      )
    const path = relative(this.#dir, here)
    const upload = await (this.#upload ??= this.#filesOf(this.#dir))
    if (BUILD_FILES.some((name) => upload.includes(`${path}/${name}`))) return { kind: 'editable', path, here }
    // The working directory is uploaded anyway, but it can be a part of this package.
    const apart = existsSync(join(this.#dir, '__init__.py')) ? [] : [this.#dir]
    const { id, folder } = await this.#store.addTree(here, await this.#filesOf(here, ...apart))
    return { kind: 'sent', path: id, here, sentFrom: folder }
  }

  /** The files of one package in directories of `--find-links`. */
  async #links(same: readonly Declared[]): Promise<Place> {
    const { id, folder } = await this.#store.add(async (into) => {
      for (const { origin: { path, isLink } = {} } of same)
        if (isLink && path !== undefined) await copyFile(resolve(this.#dir, path), join(into, basename(path)))
      const hashes = same.flatMap(({ line }) => hashesIn(line))
      for (const name of await readdir(into))
        await checkHash(join(into, name), hashes).catch(async () => await rm(join(into, name)))
    })
    return { kind: 'choice', path: id, here: '', sentFrom: folder }
  }

  async #filesOf(folder: string, ...others: string[]): Promise<string[]> {
    const without = [...(this.#options.without ?? []), ...others]
    const { entries } = await selectEntries(folder, { maxEntries: ARCHIVE_LIMITS.maxEntries, without })
    return entries.flatMap(({ path, type }) => (type === 'folder' ? [] : path))
  }
}

/** Several files can limit one package, and only one version of it is sent. A pin wins. */
function withAllRanges({ name, line }: Declared, all: readonly Declared[]): string {
  const isPin = (text: string): boolean => /^==[^,*]+$/.test(rangeIn(text))
  const { marker } = extrasAndMarker(line)
  const lines = all.flatMap((each) => (each.name === name && each.line !== '' ? each.line : []))
  const same = lines.filter((each) => [undefined, marker].includes(extrasAndMarker(each).marker))
  if (same.length < 2 || isPin(line)) return line
  const ranges = same.filter(isPin).length > 0 ? same.filter(isPin).slice(0, 1) : same
  return `${name}${ranges.flatMap((each) => rangeIn(each) || []).join()}${marker === undefined ? '' : ` ; ${marker}`}`
}

/** A fetched package must not have the user's variables or files sent anywhere. */
function refuseLocalAccess({ name, origin: { git, url, path } = {}, indexes }: Declared): void {
  const address = git ?? url ?? indexes?.pinned
  const hasVariable = [address, path].some((each) => each?.includes('${'))
  if (hasVariable || (address !== undefined && !REMOTE.test(address)))
    throw new Error(
      `its source for ${name} names a ${hasVariable ? 'variable' : 'path'} of this machine: declare that source in your own project, or add --with '${name} @ URL'`
    )
}

function within(place: Place, subdirectory: string): Place {
  if (posix.normalize(subdirectory).startsWith('..')) throw new Error('its subdirectory is outside its repository')
  return { ...place, path: posix.join(place.path, subdirectory), here: join(place.here, subdirectory) }
}
