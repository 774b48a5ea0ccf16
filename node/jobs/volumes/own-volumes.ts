/**
 * Manages this node's volumes on providers. It records only which providers to query; they alone know which volumes
 * they still have.
 */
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
import { machinesNamed, personsIn, severalMachinesText } from '../people/names.ts'

const REQUEST_TIMEOUT_MS = 10_000
const PREFIX = 'volume/'

export type VolumeList = z.infer<typeof VolumesSchema>
type Provider = VolumeList['unreachable'][number]

export type VolumesNode = Pick<OwnVolumes, 'list' | 'remove'>

export interface OwnVolumesOptions {
  /** The store section. It maps `volume/PEER/NAME` to the provider's name. */
  section: Section
  stateOf: () => PeerState
  /**
   * True for a node with a project key. It has a new identity in each run, so its default cache volume would never be
   * reused.
   */
  isTemporary: boolean
  /** Requests a provider's volumes. With `remove`, it deletes that volume and returns what was deleted. */
  ask: (peer: PeerId, remove: string | undefined, signal: AbortSignal) => Promise<StoredVolume[]>
}

export class OwnVolumes {
  readonly #options: OwnVolumesOptions
  readonly #poolProviders: PoolProviders

  constructor(options: OwnVolumesOptions) {
    this.#options = options
    this.#poolProviders = new PoolProviders(options.section)
  }

  /** Records and returns the volumes that a member should mount. */
  async assign(id: JobId, peer: PeerId): Promise<JobVolume[]> {
    const { section, stateOf } = this.#options
    const { jobs, contacts } = stateOf().requester
    const job = jobs[id]
    if (job === undefined) return []
    const planEntry = job.plan.find((each) => each.peer === peer)
    const members = gangOf(job)?.members.map((member) => member.peer)
    const volumes = planEntry && members ? volumesAt(job.spec, contacts, planEntry, members) : namedVolumes(job.spec)
    if (volumes.length === 0) return []
    if (planEntry?.pool !== undefined) await this.#poolProviders.add(peer)
    await this.#runDeferredRemovals(peer)
    for (const { name } of volumes) await section.put(`${PREFIX}${peer}/${name}`, Buffer.from(planEntry?.name || peer))
    return volumes
  }

  /** The fields to add to a new job's spec, including the providers that may hold its volumes. */
  async additionsTo(spec: JobSpec): Promise<Pick<JobSpec, 'volumes' | 'volumeHolders'>> {
    const named = namedVolumes(spec)
    const providers = await Promise.all(named.map(async ({ name }) => await this.#providers(name)))
    const volumeHolders: PeerId[] = []
    // Skip pool providers: the pool itself reports which of them are still running.
    for (const peer of new Set(providers.flat().map((one) => one.peer)))
      if (!(await this.#poolProviders.has(peer))) volumeHolders.push(peer)
    return {
      ...(this.#options.isTemporary && { volumes: named }),
      ...(volumeHolders.length > 0 && { volumeHolders })
    }
  }

  async list(): Promise<VolumeList> {
    return await this.#queryAll(await this.#providers(), undefined)
  }

  /**
   * Returns the removed volumes.
   * @param providerRef a provider's name or peer ID
   * @throws NodeError volumeUnknown
   */
  async remove(name: string, providerRef?: string): Promise<VolumeList> {
    const knownHolders = await this.#providers(name)
    const chosen = providerRef === undefined ? knownHolders : this.#named(providerRef, knownHolders)
    const removed = await this.#queryAll(chosen, name)
    for (const one of chosen) if (!removed.unreachable.includes(one)) await this.#dropRecords(one.peer, name)
    if (removed.volumes.length + removed.unreachable.length > 0) return removed
    const message = `there is no volume ${name}${providerRef === undefined ? '' : ` on ${providerRef}`}: see \`swarm volume list\``
    throw new NodeError(NodeErrorCode.volumeUnknown, message)
  }

  /** @throws NodeError volumeUnknown, if the name fits several machines */
  #named<Holder extends { peer: PeerId; provider: string }>(text: string, holders: readonly Holder[]): Holder[] {
    const candidates = holders.map((holder) => ({ peer: holder.peer, name: holder.provider, holder }))
    const named = machinesNamed(text, candidates, personsIn(this.#options.stateOf().requester.contacts))
    if (named.length > 1) throw new NodeError(NodeErrorCode.volumeUnknown, severalMachinesText(text, named))
    return named.map(({ holder }) => holder)
  }

  /**
   * Forgets that a provider has a volume. Otherwise a removal could succeed only while all providers that ever had it
   * are online at once.
   */
  async #dropRecords(peer: PeerId, name: string): Promise<void> {
    const { section, stateOf } = this.#options
    const prefix = `${PREFIX}${peer}/`
    for (const key of await section.keys({ gt: prefix, lt: `${prefix}~` }).all()) {
      const volume = key.slice(prefix.length)
      const mayBeRecreated = Object.values(stateOf().requester.jobs).some(
        ({ state, spec }) => state !== JobState.ended && spec.volumes?.some((one) => one.name === volume) === true
      )
      if (isVariantOf(volume, name) && !mayBeRecreated) await section.del(key)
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

  async #runDeferredRemovals(peer: PeerId, signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)): Promise<void> {
    await this.#poolProviders.runRemovals(peer, async (name) => await this.#options.ask(peer, name, signal))
  }

  /**
   * Returns undefined if the provider does not respond. That is normal for a pool's provider, which is then treated as
   * having no volumes.
   */
  async #query(peer: PeerId, remove: string | undefined): Promise<StoredVolume[] | undefined> {
    const { ask, section } = this.#options
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
    try {
      await this.#runDeferredRemovals(peer, signal)
      return await ask(peer, remove, signal)
    } catch {
      if (!(await this.#poolProviders.has(peer))) return undefined
      if (await this.#poolProviders.expire(peer))
        await section.clear({ gt: `${PREFIX}${peer}/`, lt: `${PREFIX}${peer}/~` })
      else if (remove !== undefined) await this.#poolProviders.deferRemoval(peer, remove)
      return []
    }
  }

  async #queryAll(providers: readonly Provider[], remove: string | undefined): Promise<VolumeList> {
    const list: VolumeList = { volumes: [], unreachable: [] }
    await Promise.all(
      providers.map(async (one) => {
        const found = await this.#query(one.peer, remove)
        if (found === undefined) list.unreachable.push(one)
        else list.volumes.push(...found.map((volume) => ({ ...volume, ...one })))
      })
    )
    list.volumes.sort((a, b) => a.name.localeCompare(b.name) || b.usedAt - a.usedAt)
    return list
  }
}
