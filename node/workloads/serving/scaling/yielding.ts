/**
 * Lets an idle replica give its GPUs to another service of this node that has demand but no replica. Only demand
 * displaces a replica, and `--warm` is none, so services cannot displace each other in a loop without requests.
 */
import { marketedSizes } from '../../../../protocol/fit/gpu-models.ts'
import { fitsGpu, type UnitNeeds } from '../../../../protocol/fit/units.ts'
import type { JobId, PeerId, Requirements, UnitOffer } from '../../../../protocol/messages/messages.ts'
import type { JobMember } from '../../../jobs/job.ts'
import type { Replica } from '../../base/replicas/replica.ts'
import { ReplicaState } from '../../base/replicas/state.ts'
import type { Scaler } from './scaler.ts'

/** How long a waiting job has to take freed GPUs, before another replica is stopped for it. */
const HANDOVER_MS = 30_000

export type YieldingReplica = Pick<Replica, 'id' | 'state' | 'isPlaced' | 'leave'> & { load: { inFlightCount: number } }

export interface YieldingService {
  setup: { name: string; job: { needs: UnitNeeds & Pick<Requirements, 'nodes'> } }
  scaler: Scaler
  replicas: { all: readonly YieldingReplica[] }
}

export interface YieldingOptions {
  services: () => readonly YieldingService[]
  /** The providers in whose queues a job is next. */
  nextAt: (job: JobId) => readonly PeerId[]
  membersOf: (job: JobId) => ReadonlyArray<Pick<JobMember, 'peer' | 'units'>>
  /** A monotonic clock, in ms. */
  now: () => number
}

export class Yielding {
  readonly #options: YieldingOptions
  /** When a replica was last seen stopping on GPUs that this queued one can take. */
  readonly #freedAt = new WeakMap<YieldingReplica, number>()

  constructor(options: YieldingOptions) {
    this.#options = options
  }

  /** Stops at most one replica of another service, if this one waits for its GPUs. Call it about once a second. */
  makeRoomFor(waiter: YieldingService): void {
    const queued = queuedReplicaOf(waiter)
    const { needs } = waiter.setup.job
    if (queued === undefined || needs.gpus === undefined) return
    const { services, nextAt, now } = this.#options
    const others = services().flatMap((service) =>
      service === waiter ? [] : service.replicas.all.map((replica) => ({ service, replica }))
    )
    const firstAt = nextAt(queued.id)
    const fitting = others.filter(
      ({ replica }) => this.#fitsAt(needs, replica).filter((peer) => firstAt.includes(peer)).length >= needs.nodes
    )
    if (fitting.some(({ replica }) => replica.state === ReplicaState.leaving)) this.#freedAt.set(queued, now())
    if (now() - (this.#freedAt.get(queued) ?? -Infinity) < HANDOVER_MS) return
    const holder = fitting.find(isIdle)
    if (holder !== undefined) {
      this.#freedAt.set(queued, now())
      return this.#giveWay(holder, waiter)
    }
    // A replica that is queued without demand, as for `--warm`, would keep the waiter from ever being next.
    const idleAt = others.filter(isIdle).flatMap(({ replica }) => this.#fitsAt(needs, replica))
    const blocker = others.find(
      ({ service, replica }) =>
        isQueued(replica) && service.scaler.inUse === 0 && nextAt(replica.id).some((peer) => idleAt.includes(peer))
    )
    if (blocker !== undefined) this.#giveWay(blocker, waiter)
  }

  #giveWay({ service, replica }: Candidate, waiter: YieldingService): void {
    const isWaiting = (): boolean => this.#options.services().includes(waiter) && queuedReplicaOf(waiter) !== undefined
    const kept = readyCount(service) - Number(isReady(replica))
    service.scaler.yieldTo({ name: waiter.setup.name, isWaiting }, kept, () => void replica.leave())
  }

  /** The providers at which this replica's units are enough for one member of a job. */
  #fitsAt(needs: UnitNeeds, { id, isPlaced }: YieldingReplica): PeerId[] {
    const members = isPlaced ? this.#options.membersOf(id) : []
    return members.filter(({ units }) => areEnough(needs, units)).map(({ peer }) => peer)
  }
}

interface Candidate {
  service: YieldingService
  replica: YieldingReplica
}

/**
 * Whether a replica's GPUs suit a job. A provider queues only jobs that fit its machine, so this tells apart the GPUs
 * of one machine. Of a leased GPU, a requester often knows only the model.
 */
function areEnough(needs: UnitNeeds, units: readonly UnitOffer[]): boolean {
  if (needs.gpus === undefined) return false
  const { models, count, minMemoryGb, maxMemoryGb } = needs.gpus
  const fits = (unit: UnitOffer): boolean => {
    const sizes = unit.memoryGb > 0 ? [unit.memoryGb] : marketedSizes(unit.model)
    return (sizes.length > 0 ? sizes : [minMemoryGb]).some((memoryGb) =>
      fitsGpu(needs, { models, count, minMemoryGb, maxMemoryGb }, { ...unit, memoryGb })
    )
  }
  return units.filter(fits).length >= count
}

/** The replica that waits for a provider, if the service has demand and no other replica to meet it. */
function queuedReplicaOf({ scaler, replicas }: YieldingService): YieldingReplica | undefined {
  const staying = replicas.all.filter(({ state }) => state !== ReplicaState.leaving)
  return staying.every(isQueued) && scaler.hasDemand ? staying[0] : undefined
}

function isQueued({ state, isPlaced }: YieldingReplica): boolean {
  return !isPlaced && state !== ReplicaState.leaving
}

function isIdle({ service, replica }: Candidate): boolean {
  return isReady(replica) && replica.load.inFlightCount === 0 && readyCount(service) > service.scaler.inUse
}

function readyCount({ replicas }: YieldingService): number {
  return replicas.all.filter(isReady).length
}

function isReady({ state }: YieldingReplica): boolean {
  return state === ReplicaState.ready
}
