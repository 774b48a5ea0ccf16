/** The grants of one node. They are saved in `host/`, since jobs outlive a restart. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { open, rename, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { identify, isAlive } from '../../host/process-table.ts'
import { isWithin } from '../../host/within.ts'
import { BY_HAND, covers, type Grant, type GrantRequest } from './grant.ts'
import { hostState } from './host-state.ts'
import { MOUNT_PROGRAM, type MountOptions, Mounts } from './mounts.ts'
import { neverGranted, onlyByHand, resolveLinks } from './paths.ts'
import type { Policy } from '../../arguments/policy.ts'

export interface GrantOptions extends MountOptions {
  /** `host/` in the data directory. */
  stateDir: string
  policy: Policy
}

interface Saved {
  grants: Grant[]
  /** The directories that the node has ever been able to write. */
  written: string[]
}

/** Calls have to come one after the other. */
export class GrantTable {
  readonly #file: string
  readonly #dataDir: string
  readonly #programs: string[]
  /** What the node can write without a grant. */
  readonly #own: string[]
  /** What the grants were on the host when they were mounted. Undefined if that has to be tried again. */
  #shown: Map<string, string> | undefined = new Map()
  readonly #mounts: Mounts
  #saved: Saved = { grants: [], written: [] }

  constructor(options: GrantOptions) {
    this.#file = join(options.stateDir, 'grants.json')
    this.#dataDir = realpathSync(dirname(options.stateDir))
    this.#programs = [process.execPath, options.python, MOUNT_PROGRAM].map((path) => resolveLinks(path).path)
    this.#programs.push(...options.policy.environments.map(({ real }) => real))
    this.#own = [this.#dataDir, ...options.policy.directories.layers.map(({ real }) => real)]
    this.#mounts = new Mounts(options)
    try {
      if (existsSync(this.#file)) this.#saved = JSON.parse(readFileSync(this.#file, 'utf8')) as Saved
    } catch (cause) {
      throw new Error(`${this.#file} cannot be read: delete it, and grant its directories again`, { cause })
    }
  }

  /** What cannot be mounted, such as an unplugged disk, is tried again later. */
  async restore(): Promise<void> {
    const { grants } = this.#saved
    if (grants.length === 0) return
    // The data directory may have moved.
    await this.#set(grants.filter((one) => !one.holder && !neverGranted(one, this.#dataDir, this.#programs)))
  }

  async sweep(): Promise<void> {
    const { grants } = this.#saved
    const state = await hostState(grants.map(({ path }) => path))
    // Mounting would stall too, and hold up the request that removes the grant.
    if (state === undefined) return
    const shown = this.#shown
    if (shown === undefined || grants.some((one) => hasEnded(one) || shown.get(one.path) !== state.get(one.path)))
      await this.#set(grants)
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
      const own = grants.filter((one) => one.owner === owner)
      const passed = own.flatMap((one) => (heir && !one.holder ? { ...one, endsAt: undefined, ...heir } : []))
      if (own.length > 0) await this.#set([...grants.filter((one) => one.owner !== owner), ...passed])
    } else await this.sweep()
    return this.#saved.grants
  }

  async #add({ owner, wanted, pid, endsAt }: GrantRequest & { type: 'add' }): Promise<void> {
    const before = this.#saved
    const untrusted = [...this.#own, ...before.written]
    const added = wanted.flatMap((one): Grant[] => {
      const { access } = one
      const { path, links } = resolveLinks(one.path, untrusted)
      // The node has its data directory already, and reports missing inputs in its own words.
      if (isWithin(path, this.#dataDir) || (access === 'read' && !existsSync(path))) return []
      const real = { ...one, path, ...(one.namedIn && { namedIn: resolveLinks(one.namedIn, untrusted).path }) }
      const isAllowed = owner === BY_HAND || before.grants.some((old) => old.owner === BY_HAND && covers(old, real))
      const problem =
        neverGranted(real, this.#dataDir, this.#programs) ?? (isAllowed ? undefined : onlyByHand(real, untrusted))
      if (problem !== undefined) throw new Error(problem)
      const holder = one.isBrief === true ? (identify(pid) ?? identify(process.pid)) : undefined
      return [{ path, links, access, owner, endsAt, holder }]
    })
    const problems = await this.#set([...before.grants, ...added], outputsOf(added))
    const failed = added.find(({ path }) => problems[path] !== undefined)
    if (failed === undefined) return
    await this.#set(before.grants)
    throw new Error(`${failed.path} cannot be granted to the confined node: ${problems[failed.path]}`)
  }

  async #remove(named: string): Promise<void> {
    const { grants } = this.#saved
    const path = grants.some((one) => one.path === named) ? named : resolveLinks(named).path
    const isEnded = (one: Grant): boolean => isWithin(one.path, path) || one.owner === `${BY_HAND} ${path}`
    if (!grants.some(isEnded)) throw new Error(`there is no grant at or below ${path}: see \`sudo swarm grant list\``)
    const problems = await this.#set(grants.filter((one) => !isEnded(one)))
    const stuck = Object.keys(problems).find((one) => isWithin(one, path))
    if (stuck !== undefined) throw new Error(`the node still sees ${stuck}: ${problems[stuck]}`)
  }

  /** Saves first, so that no crash leaves a directory trusted that the node could write. */
  async #set(all: readonly Grant[], create: string[] = []): Promise<Record<string, string>> {
    const keyOf = ({ endsAt: _, ...one }: Grant): string => JSON.stringify(one)
    const latest = new Map(all.toSorted((a, b) => (a.endsAt ?? 0) - (b.endsAt ?? 0)).map((one) => [keyOf(one), one]))
    const grants = all.filter((one) => latest.get(keyOf(one)) === one && !hasEnded(one))
    const [state, outputs] = await Promise.all([grants.map(({ path }) => path), this.#saved.written].map(hostState))
    const written = [
      ...new Set([...this.#saved.written.filter((path) => outputs?.has(path) ?? true), ...outputsOf(grants)])
    ]
    await writeFile(`${this.#file}.new`, JSON.stringify({ grants, written }), { mode: 0o600, flush: true })
    await rename(`${this.#file}.new`, this.#file)
    await using folder = await open(dirname(this.#file))
    await folder.sync()
    this.#saved = { grants, written }
    this.#shown = undefined
    const problems = await this.#mounts.show(grants, create)
    // The state changes when a missing path is back.
    const isMissing = (path: string): boolean => !state?.has(path) && grants.some((one) => one.path === path)
    if (Object.keys(problems).every(isMissing)) this.#shown = state
    return problems
  }
}

function outputsOf(grants: readonly Grant[]): string[] {
  return grants.flatMap(({ path, access }) => (access === 'write' ? path : []))
}

function hasEnded({ endsAt = Infinity, holder }: Grant): boolean {
  return endsAt <= Date.now() || (holder !== undefined && !isAlive(holder))
}
