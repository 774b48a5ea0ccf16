/**
 * Starts Ray on demand, on all members of a job that began without it. A program sends `POST /ray` to its node, which
 * sends the same request to the other members. The response is 204 once Ray is up, and 202 if the caller should retry.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { within } from '../../core/waiting.ts'
import type { MeshAgent } from '../../files/job-api/mesh-agent.ts'
import { JobApiRefusal, type JobApiRoute, reply } from '../../files/job-api/route.ts'
import { AwakeTimer } from '../../machine/privileged/host/awake.ts'
import { START_TIMEOUT_MS } from '../runtime/ray-watcher.ts'
import type { LeaseContext } from './parts/context.ts'
import type { LeaseNetwork } from './parts/network.ts'

const PATH = '/ray'
/** The long-poll duration. Well below the job API's timeouts for queued and idle requests. */
const LONG_POLL_MS = 2000
const RETRY_MS = 250

export interface RayDemandOptions extends Pick<LeaseContext, 'self' | 'info' | 'ended'> {
  network: Pick<LeaseNetwork, 'members'>
  agent: Pick<MeshAgent, 'ask'>
  /** Starts Ray on this member, and resolves once it is up. */
  startHere: () => Promise<void>
  /** Must end the lease. Programs get no error, since one that caught it could succeed without its cluster. */
  onFailed: (error: Error) => void
}

export class RayDemand {
  /** For the job's processes on this member. */
  readonly route: JobApiRoute = this.#routeFor(async () => await this.startCluster())
  /** For the nodes of the other members. */
  readonly meshRoute: JobApiRoute = this.#routeFor(async () => await this.#startHere())
  readonly #options: RayDemandOptions
  #localStart: Promise<void> | undefined
  #clusterStart: Promise<void> | undefined

  constructor(options: RayDemandOptions) {
    this.#options = options
  }

  /** Resolves once Ray is up on all members, so that no program sees an incomplete cluster. Idempotent. */
  async startCluster(): Promise<void> {
    await (this.#clusterStart ??= this.#reportFailure(Promise.all([this.#startHere(), this.#startOthers()])))
  }

  async #startHere(): Promise<void> {
    await (this.#localStart ??= this.#reportFailure(this.#options.startHere()))
  }

  async #reportFailure(start: Promise<unknown>): Promise<void> {
    try {
      await start
    } catch (error) {
      this.#options.onFailed(error as Error)
      throw error
    }
  }

  /** Membership cannot change here: a job that may gain or lose members starts Ray before its program. */
  async #startOthers(): Promise<void> {
    const { self, network, info, ended } = this.#options
    // Longer than a member's own timeout, whose failure names the cause.
    const timeoutMs = 2 * Math.max(START_TIMEOUT_MS, info()?.startMs ?? 0)
    const timeout = new AbortController()
    using _ = new AwakeTimer(() => timeout.abort(), timeoutMs)
    const signal = AbortSignal.any([timeout.signal, ended])
    const start = async ({ peer, name = peer, address }: LeaseNetwork['members'][number]): Promise<void> => {
      while (!(await this.#isUp(address, signal))) {
        if (signal.aborted) throw new Error(`Ray did not start on ${name} within ${timeoutMs / 1000} s`)
        await delay(RETRY_MS)
      }
    }
    await Promise.all(network.members.filter(({ peer }) => peer !== self).map(start))
  }

  async #isUp(address: string, signal: AbortSignal): Promise<boolean> {
    const response = await this.#options.agent.ask(address, { method: 'POST', path: PATH, signal }).catch(() => {})
    return response?.resume().statusCode === 204
  }

  #routeFor(start: () => Promise<void>): JobApiRoute {
    return {
      prefix: PATH,
      async handle(request, response) {
        if (request.method !== 'POST') throw new JobApiRefusal(405, 'Ray is started with POST')
        const started = start().then(
          () => true,
          () => false
        )
        reply(response, (await within(LONG_POLL_MS, started)) === true ? 204 : 202)
      }
    }
  }
}
