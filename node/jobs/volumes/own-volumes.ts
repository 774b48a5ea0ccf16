/** This node's volumes at providers. It remembers whom to ask; only the providers know what they still have. */
import type * as z from 'zod'
import type { JobVolume } from '../../../protocol/market/volumes.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { gangOf } from '../../../protocol/requester/job.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'
import { namedVolumes, volumesAt } from '../../../protocol/requester/volumes.ts'
import type { JobSpec } from '../../../protocol/job-spec.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import type { Section } from '../../core/store/database.ts'
import type { StoredVolume } from '../../files/stored-volume.ts'
import { isVariantOf } from '../../lease/volumes/spec.ts'
import { PoolProviders } from './pool-providers.ts'
import type { VolumesSchema } from './schema.ts'

const ANSWER_MS = 10_000
const PREFIX = 'volume/'

export type VolumeList = z.infer<typeof VolumesSchema>
type Provider = VolumeList['unreachable'][number]

export type VolumesNode = Pick<OwnVolumes, 'list' | 'remove'>

export interface OwnVolumesOptions {
  /** Has the provider's name at `volume/PEER/NAME`. */
  section: Section
  stateOf: () => PeerState
  /** A node with a project key has a new identity in each run, so nobody would use its default cache again. */
  isTemporary: boolean
  ask: (peer: PeerId, remove: string | undefined, signal: AbortSignal) => Promise<StoredVolume[]>
}

export class OwnVolumes {
  readonly #options: OwnVolumesOptions
  readonly #pooled: PoolProviders

  constructor(options: OwnVolumesOptions) {
    this.#options = options
    this.#pooled = new PoolProviders(options.section)
  }

  /** The volumes that a member is to mount. They are recorded first. */
  async assign(id: JobId, peer: PeerId): Promise<JobVolume[]> {
    const { section, stateOf } = this.#options
    const { jobs, contacts } = stateOf().requester
    const job = jobs[id]
    if (job === undefined) return []
    const row = job.plan.find((each) => each.peer === peer)
    const members = gangOf(job)?.members.map((member) => member.peer)
    const volumes = row && members ? volumesAt(job.spec, contacts, row, members) : namedVolumes(job.spec)
    if (volumes.length === 0) return []
    if (row?.pool !== undefined) await this.#pooled.add(peer)
    await this.#runRemovals(peer)
    for (const { name } of volumes) await section.put(`${PREFIX}${peer}/${name}`, Buffer.from(row?.name || peer))
    return volumes
  }

  /** What this node knows of a new job's volumes. */
  async additionsTo(spec: JobSpec): Promise<Pick<JobSpec, 'volumes' | 'volumeHolders'>> {
    const named = namedVolumes(spec)
    const providers = await Promise.all(named.map(async ({ name }) => await this.#providers(name)))
    const volumeHolders: PeerId[] = []
    // A pool names those of its providers that still run.
    for (const peer of new Set(providers.flat().map((one) => one.peer)))
      if (!(await this.#pooled.has(peer))) volumeHolders.push(peer)
    return {
      ...(this.#options.isTemporary && { volumes: named }),
      ...(volumeHolders.length > 0 && { volumeHolders })
    }
  }

  async list(): Promise<VolumeList> {
    return await this.#askAll(await this.#providers(), undefined)
  }

  /** Returns what was removed. @param at a provider's name or peer ID @throws NodeError volumeUnknown */
  async remove(name: string, at?: string): Promise<VolumeList> {
    const all = await this.#providers(name)
    const chosen = all.filter(({ peer, provider }) => at === undefined || at === peer || at === provider)
    const removed = await this.#askAll(chosen, name)
    for (const one of chosen) if (!removed.unreachable.includes(one)) await this.#dropRecords(one.peer, name)
    if (removed.volumes.length + removed.unreachable.length > 0) return removed
    const message = `there is no volume ${name}${at === undefined ? '' : ` on ${at}`}: see \`swarm volume list\``
    throw new NodeError(NodeErrorCode.volumeUnknown, message)
  }

  /** Otherwise a removal could only succeed while all providers that ever had the volume are online at once. */
  async #dropRecords(peer: PeerId, name: string): Promise<void> {
    const { section, stateOf } = this.#options
    const prefix = `${PREFIX}${peer}/`
    for (const key of await section.keys({ gt: prefix, lt: `${prefix}~` }).all()) {
      const volume = key.slice(prefix.length)
      const mayReturn = Object.values(stateOf().requester.jobs).some(
        ({ state, spec }) => state !== JobState.ended && spec.volumes?.some((one) => one.name === volume) === true
      )
      if (isVariantOf(volume, name) && !mayReturn) await section.del(key)
    }
  }

  async #providers(name?: string): Promise<Provider[]> {
    const providers = new Map<PeerId, Provider>()
    for (const [key, value] of await this.#options.section.iterator({ gt: PREFIX, lt: `${PREFIX}~` }).all()) {
      const [, peer = '', volume = ''] = key.split('/')
      if (name === undefined || isVariantOf(volume, name))
        providers.set(peer, { peer, provider: Buffer.from(value).toString() })
    }
    return [...providers.values()]
  }

  async #runRemovals(peer: PeerId, signal = AbortSignal.timeout(ANSWER_MS)): Promise<void> {
    await this.#pooled.runRemovals(peer, async (name) => await this.#options.ask(peer, name, signal))
  }

  /** Undefined if the provider does not answer. That is normal for one of a pool, which counts as having nothing. */
  async #ask(peer: PeerId, remove: string | undefined): Promise<StoredVolume[] | undefined> {
    const { ask, section } = this.#options
    const signal = AbortSignal.timeout(ANSWER_MS)
    try {
      await this.#runRemovals(peer, signal)
      return await ask(peer, remove, signal)
    } catch {
      if (!(await this.#pooled.has(peer))) return undefined
      if (await this.#pooled.expire(peer)) await section.clear({ gt: `${PREFIX}${peer}/`, lt: `${PREFIX}${peer}/~` })
      else if (remove !== undefined) await this.#pooled.deferRemoval(peer, remove)
      return []
    }
  }

  async #askAll(providers: readonly Provider[], remove: string | undefined): Promise<VolumeList> {
    const list: VolumeList = { volumes: [], unreachable: [] }
    await Promise.all(
      providers.map(async (one) => {
        const found = await this.#ask(one.peer, remove)
        if (found === undefined) list.unreachable.push(one)
        else list.volumes.push(...found.map((volume) => ({ ...volume, ...one })))
      })
    )
    list.volumes.sort((a, b) => a.name.localeCompare(b.name) || b.usedAt - a.usedAt)
    return list
  }
}
