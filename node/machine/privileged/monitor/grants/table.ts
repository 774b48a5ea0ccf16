/**
 * The grants of one confined node: the host paths that it may access. They are saved in `host/`, since jobs outlive a
 * restart.
 */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { open, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { identifyProcess, isAlive } from '../../host/process-table.ts'
import { isWithin } from '../../host/within.ts'
import {
  MANUAL_GRANT_OWNER,
  covers,
  EARLIER_GRANTS_FILE,
  type EarlierGrant,
  type Grant,
  type GrantRequest
} from './grant.ts'
import { hostState } from './host-state.ts'
import { MOUNT_PROGRAM, type MountOptions, Mounts } from './mounts.ts'
import { forbiddenGrantReason, manualOnlyReason, resolveLinks } from './paths.ts'
import type { Policy } from '../../arguments/policy.ts'

export interface GrantOptions extends MountOptions {
  /** `host/` in the data directory. */
  stateDir: string
  policy: Policy
}

interface SavedGrants {
  grants: Grant[]
  /** The directories that the node has ever been able to write. Symlinks in them are untrusted. */
  written: string[]
}

/** Calls must not overlap. */
export class GrantTable {
  readonly #file: string
  readonly #dataDir: string
  readonly #rootPrograms: string[]
  /** Directories that the node can write without a grant. */
  readonly #writableDirs: string[]
  /** The `hostState` of the granted paths when they were mounted. Undefined if mounting must be retried. */
  #mountedState: Map<string, string> | undefined = new Map()
  readonly #mounts: Mounts
  #saved: SavedGrants = { grants: [], written: [] }

  constructor(options: GrantOptions) {
    this.#file = join(options.stateDir, 'grants.json')
    this.#dataDir = realpathSync(dirname(options.stateDir))
    this.#rootPrograms = [process.execPath, options.python, MOUNT_PROGRAM].map((path) => resolveLinks(path).path)
    this.#rootPrograms.push(...options.policy.environments.map(({ real }) => real))
    this.#writableDirs = [this.#dataDir, ...options.policy.directories.layers.map(({ real }) => real)]
    this.#mounts = new Mounts(options)
    try {
      if (existsSync(this.#file)) this.#saved = JSON.parse(readFileSync(this.#file, 'utf8')) as SavedGrants
    } catch (cause) {
      throw new Error(`${this.#file} cannot be read: delete it, and grant its directories again`, { cause })
    }
  }

  /** Mounts the saved grants. Those that fail, such as on an unplugged disk, are retried later. */
  async restore(): Promise<void> {
    const { grants } = this.#saved
    if (grants.length === 0) return
    // Check the grants again, since the data directory may have moved. Grants that are tied to a client process
    // (`holder`) are not restored.
    await this.#saveAndMount(
      grants.filter((grant) => !grant.holder && !forbiddenGrantReason(grant, this.#dataDir, this.#rootPrograms))
    )
  }

  /** Adds the grants for work that is older than the confinement, once. */
  async adoptEarlier(): Promise<void> {
    const file = join(dirname(this.#file), EARLIER_GRANTS_FILE)
    if (!existsSync(file)) return
    for (const { owner, endsAt, ...grant } of JSON.parse(readFileSync(file, 'utf8')) as EarlierGrant[])
      await this.#add({ type: 'add', owner, endsAt, wanted: [grant], pid: process.pid }).catch((error: Error) =>
        process.stderr.write(`warning: ${owner}: ${error.message}\n`)
      )
    await rm(file)
  }

  async sweep(): Promise<void> {
    const { grants } = this.#saved
    const state = await hostState(grants.map(({ path }) => path))
    // A file system is stalled. Mounting would stall too, and block the request that removes the grant.
    if (state === undefined) return
    const mountedState = this.#mountedState
    if (
      mountedState === undefined ||
      grants.some((grant) => hasEnded(grant) || mountedState.get(grant.path) !== state.get(grant.path))
    )
      await this.#saveAndMount(grants)
  }

  /** Makes the current call and all later ones fail instead of mounting. */
  close(): void {
    this.#mounts.close()
  }

  async handle(request: GrantRequest): Promise<Grant[]> {
    const { grants } = this.#saved
    if (request.type === 'add') await this.#add(request)
    else if (request.type === 'remove') await this.#remove(request.path)
    else if (request.type === 'release') {
      const { owner, heir } = request
      const ownerGrants = grants.filter((grant) => grant.owner === owner)
      const inheritedGrants = ownerGrants.flatMap((grant) =>
        heir && !grant.holder ? { ...grant, endsAt: undefined, ...heir } : []
      )
      if (ownerGrants.length > 0)
        await this.#saveAndMount([...grants.filter((grant) => grant.owner !== owner), ...inheritedGrants])
    } else await this.sweep()
    return this.#saved.grants
  }

  async #add({ owner, wanted, pid, endsAt }: GrantRequest & { type: 'add' }): Promise<void> {
    const previous = this.#saved
    const untrusted = [...this.#writableDirs, ...previous.written]
    const added = wanted.flatMap((grant): Grant[] => {
      const { access } = grant
      const { path, links } = resolveLinks(grant.path, untrusted)
      // The node already has its data directory, and reports missing inputs itself.
      if (isWithin(path, this.#dataDir) || (access === 'read' && !existsSync(path))) return []
      const resolved = {
        ...grant,
        path,
        ...(grant.namedIn && { namedIn: resolveLinks(grant.namedIn, untrusted).path })
      }
      const isAllowed =
        owner === MANUAL_GRANT_OWNER ||
        previous.grants.some((old) => old.owner === MANUAL_GRANT_OWNER && covers(old, resolved))
      const problem =
        forbiddenGrantReason(resolved, this.#dataDir, this.#rootPrograms) ??
        (isAllowed ? undefined : manualOnlyReason(resolved, untrusted))
      if (problem !== undefined) throw new Error(problem)
      const holder = grant.isBrief === true ? (identifyProcess(pid) ?? identifyProcess(process.pid)) : undefined
      return [{ path, links, access, owner, endsAt, holder }]
    })
    const problems = await this.#saveAndMount([...previous.grants, ...added], writablePathsOf(added))
    const failed = added.find(({ path }) => problems[path] !== undefined)
    if (failed === undefined) return
    await this.#saveAndMount(previous.grants)
    throw new Error(`${failed.path} cannot be granted to the confined node: ${problems[failed.path]}`)
  }

  async #remove(requestedPath: string): Promise<void> {
    const { grants } = this.#saved
    const path = grants.some((one) => one.path === requestedPath) ? requestedPath : resolveLinks(requestedPath).path
    const isRemoved = (one: Grant): boolean => isWithin(one.path, path) || one.owner === `${MANUAL_GRANT_OWNER} ${path}`
    if (!grants.some(isRemoved)) throw new Error(`there is no grant at or below ${path}: see \`sudo swarm grant list\``)
    const problems = await this.#saveAndMount(grants.filter((one) => !isRemoved(one)))
    const stuck = Object.keys(problems).find((one) => isWithin(one, path))
    if (stuck !== undefined) throw new Error(`the node still sees ${stuck}: ${problems[stuck]}`)
  }

  /**
   * Saves the grants, then mounts them. In this order, a crash cannot leave a directory that the node could write
   * recorded as trusted.
   */
  async #saveAndMount(all: readonly Grant[], create: string[] = []): Promise<Record<string, string>> {
    const keyOf = ({ endsAt: _, ...grant }: Grant): string => JSON.stringify(grant)
    const latest = new Map(
      all.toSorted((a, b) => (a.endsAt ?? 0) - (b.endsAt ?? 0)).map((grant) => [keyOf(grant), grant])
    )
    const grants = all.filter((grant) => latest.get(keyOf(grant)) === grant && !hasEnded(grant))
    const [state, writtenState] = await Promise.all(
      [grants.map(({ path }) => path), this.#saved.written].map(hostState)
    )
    const written = [
      ...new Set([...this.#saved.written.filter((path) => writtenState?.has(path) ?? true), ...writablePathsOf(grants)])
    ]
    await writeFile(`${this.#file}.new`, JSON.stringify({ grants, written }), { mode: 0o600, flush: true })
    await rename(`${this.#file}.new`, this.#file)
    await using folder = await open(dirname(this.#file))
    await folder.sync()
    this.#saved = { grants, written }
    this.#mountedState = undefined
    const problems = await this.#mounts.show(grants, create)
    // Missing paths need no retry: `hostState` changes when they reappear.
    const isMissing = (path: string): boolean => !state?.has(path) && grants.some((grant) => grant.path === path)
    if (Object.keys(problems).every(isMissing)) this.#mountedState = state
    return problems
  }
}

function writablePathsOf(grants: readonly Grant[]): string[] {
  return grants.flatMap(({ path, access }) => (access === 'write' ? path : []))
}

function hasEnded({ endsAt = Infinity, holder }: Grant): boolean {
  return endsAt <= Date.now() || (holder !== undefined && !isAlive(holder))
}
