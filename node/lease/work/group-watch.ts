/**
 * Notes whether this member's program starts a process group or an MPI world, and which members it reaches. The
 * requester joins these notes, and requires that all members are connected.
 *
 * Python tells of a group through `POST /group` (`_swarm_ray/groups.py`). Other programs, and a Python that Swarm's
 * hooks do not reach, are watched from outside.
 */
import * as z from 'zod'
import { Feature, isStrict } from '../../../protocol/fit/features.ts'
import type { Observed } from '../../../protocol/messages/end.ts'
import { EndCause, type Outcome, type PeerId, ReasonCode } from '../../../protocol/messages/messages.ts'
import { Queue } from '../../core/queues.ts'
import { SEPARATE_GROUPS } from '../../core/text/end-cause.ts'
import { pause, within } from '../../core/waiting.ts'
import { MESH_JOB_API_PORT } from '../../files/job-api/mesh-agent.ts'
import { JobApiRefusal, type JobApiRoute, jsonOf, reply } from '../../files/job-api/route.ts'
import type { JobActivity } from '../../machine/privileged/host/activity.ts'
import { isMpiLocal } from '../mpi/command.ts'
import { RayPort } from '../runtime/ray/ports.ts'
import { SHARED_PORT } from '../shared/shared.ts'
import type { LeaseInfo } from './parts/context.ts'
import type { LeaseNetwork } from './parts/network.ts'

/** Samples become rarer: ranks stay connected while they train, and a closed connection stays listed for a minute. */
const MIN_INTERVAL_MS = 100
const MAX_INTERVAL_MS = 5000
const BACKOFF = 1.05
const SAMPLE_TIMEOUT_MS = 10_000
const MAX_BODY_BYTES = 1024
const REFUSED_EXIT_CODE = 125
/** As in `_swarm_slurm/agent.py`. */
const SRUN_PORT = 20_062

/**
 * `started`: a group exists. `working`: it begins its work, so the members must be connected by now. `confined`: it has
 * ranks on this member only, although its launcher had the others too, or a library for several members trains without one.
 */
const GroupEvent = z.object({ event: z.enum(['started', 'working', 'confined']) })

export interface GroupWatchOptions {
  self: PeerId
  info: () => Pick<LeaseInfo, 'isPerNode' | 'features'> | undefined
  /** The job's own variables. */
  env: () => Promise<Record<string, string>>
  activity: () => Promise<JobActivity>
  network: Pick<LeaseNetwork, 'connections'> & { readonly members: ReadonlyArray<{ peer: PeerId; rank: number }> }
}

export class GroupWatch {
  readonly #options: GroupWatchOptions
  readonly #samples = new Queue()
  readonly #reached = new Set<PeerId>()
  #wasLaunched = false
  #isWatching = false
  #hasGroup = false
  #isConfined = false
  #hasRefused = false

  constructor(options: GroupWatchOptions) {
    this.#options = options
  }

  readonly route: JobApiRoute = {
    prefix: '/group',
    handle: async (request, response) => {
      if (request.method !== 'POST') throw new JobApiRefusal(405, 'events must use POST')
      const { data, error } = GroupEvent.safeParse(await jsonOf(request, MAX_BODY_BYTES))
      if (error !== undefined) throw new JobApiRefusal(400, z.prettifyError(error))
      reply(response, 200, await this.told(data.event))
    }
  }

  /** For the member's LeaseEnd. */
  get observed(): Observed {
    const reached = this.#options.network.members.filter(({ peer }) => this.#reached.has(peer)).map(({ rank }) => rank)
    return { hasGroup: this.#hasGroup, isConfined: this.#isConfined, reached }
  }

  /** Runs the program, and watches it if the job's members must be connected. */
  async during(program: () => Promise<Outcome>): Promise<Outcome> {
    const ended = new AbortController()
    const watching = this.#watch(ended.signal).catch(() => {})
    const outcome = await program().finally(() => ended.abort())
    if (outcome.cause === EndCause.succeeded) await watching
    if (outcome.cause !== EndCause.failed || !this.#hasRefused) return outcome
    // A launcher hides why its worker has ended.
    const reason = { reasonCode: ReasonCode.separateGroups, detail: SEPARATE_GROUPS }
    return { ...outcome, ...reason, exitCode: REFUSED_EXIT_CODE, signal: '' }
  }

  /** Another member's `mpirun` has connected. Its ranks run outside this member's program, if that has one at all. */
  launchedBy(launcher: PeerId, ended: AbortSignal): void {
    this.#reach(launcher)
    if (!this.#wasLaunched) void this.#watch(ended).catch(() => {})
    this.#wasLaunched = true
  }

  /** The process waits for the answer, so even the shortest group is sampled while it has its connections. */
  async told(event: z.infer<typeof GroupEvent>['event']): Promise<{ isAlone: boolean; mustStop: boolean }> {
    const { info, env } = this.#options
    if (this.#isWatching) {
      this.#hasGroup = true
      await this.#sample()
    }
    const isConfined = event === 'confined' && !isMpiLocal(await env())
    this.#isConfined ||= isConfined
    const isAlone = this.#isWatching && this.#reached.size === 0
    const mustStop = (isConfined || (isAlone && event === 'working')) && isStrict(info() ?? {})
    this.#hasRefused ||= mustStop
    return { isAlone, mustStop }
  }

  async #watch(ended: AbortSignal): Promise<void> {
    const { info, env, network } = this.#options
    const isJoint = info()?.isPerNode === true || info()?.features?.includes(Feature.mpi) === true
    if (!isJoint || network.members.length < 2 || isMpiLocal(await env())) return
    this.#isWatching = true
    let intervalMs = MIN_INTERVAL_MS
    let isLast = false
    while (!isLast && !this.#isSettled()) {
      await pause(intervalMs, ended).catch(() => {})
      isLast = ended.aborted
      await this.#sample()
      intervalMs = Math.min(BACKOFF * intervalMs, MAX_INTERVAL_MS)
    }
  }

  #reach(peer: PeerId): void {
    if (peer !== this.#options.self) this.#reached.add(peer)
  }

  #isSettled(): boolean {
    return this.#hasGroup && this.#reached.size >= this.#options.network.members.length - 1
  }

  async #sample(): Promise<void> {
    const { activity, network } = this.#options
    await this.#samples.run(async () => {
      const sample = await within(SAMPLE_TIMEOUT_MS, activity()).catch(() => undefined)
      // Without a sample, nobody knows that a connection is missing.
      if (sample === undefined) for (const { peer } of network.members) this.#reach(peer)
      this.#hasGroup ||= sample?.group !== undefined
      this.#isConfined ||= sample?.group === 'confined'
      for (const { peer, ports } of network.connections(sample?.sockets ?? []))
        if (ports.every(isProgramPort)) this.#reach(peer)
    })
  }
}

function isProgramPort(port: number): boolean {
  // Ray also starts for shell scripts that do not use it.
  const isRayDaemon = port >= RayPort.gcs && port <= RayPort.leadFiles
  return !isRayDaemon && ![MESH_JOB_API_PORT, SHARED_PORT, SRUN_PORT].includes(port)
}
