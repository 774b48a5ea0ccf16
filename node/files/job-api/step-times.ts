/**
 * Collects the training step times that a job's processes post to `/step-times`. If rank 0 spends most of its time
 * waiting, its node compares the times of all members, and returns a warning for the log in a later response.
 */
import { longWaitWarning, mostlyWaits, slowStepsWarning } from '../../core/usage/slow-network.ts'
import { type StepTimes, StepTimesSchema } from '../../core/usage/step-times.ts'
import type { MeshAgent } from './mesh-agent.ts'
import { JobApiRefusal, type JobApiRoute, jsonOf, reply } from './route.ts'

const PATH = '/step-times'
const MAX_BODY_BYTES = 1024
const MAX_PROCESSES = 256
const REQUEST_TIMEOUT_MS = 15_000

export class StepTimesCollector {
  readonly #agent: Pick<MeshAgent, 'ask'>
  readonly #otherAddresses: () => string[]
  readonly #streamedBytes: (() => number | undefined) | undefined
  readonly #byRank = new Map<number, StepTimes>()
  /** A check is removed once it has produced a warning. */
  readonly #checks = new Set([longWaitWarning, slowStepsWarning])
  readonly #warnings: string[] = []
  #isComparing = false

  /**
   * @param otherAddresses returns the other members' addresses in the job's private network (the mesh)
   * @param streamedBytes returns the bytes that this member has sent over node-to-node streams, which the job's network
   * interfaces do not count
   */
  constructor(agent: Pick<MeshAgent, 'ask'>, otherAddresses: () => string[], streamedBytes?: () => number | undefined) {
    this.#streamedBytes = streamedBytes
    this.#agent = agent
    this.#otherAddresses = otherAddresses
  }

  /** The route for this member's own processes. */
  readonly route: JobApiRoute = {
    prefix: PATH,
    handle: async (request, response) => {
      const streamedBytes = this.#streamedBytes?.()
      if (request.method === 'GET') return reply(response, 200, { streamedBytes })
      if (request.method !== 'POST') throw new JobApiRefusal(405, 'step times must use GET or POST')
      const { data: times } = StepTimesSchema.safeParse(await jsonOf(request, MAX_BODY_BYTES))
      if (times === undefined) throw new JobApiRefusal(400, 'the step times are not valid')
      if (this.#byRank.has(times.rank) || this.#byRank.size < MAX_PROCESSES) this.#byRank.set(times.rank, times)
      reply(response, 200, { warnings: times.rank === 0 ? this.#warnings.splice(0) : [], streamedBytes })
      if (times.rank === 0 && [times.recent, times.current].some(mostlyWaits)) void this.#compare(times.world)
    }
  }

  /** The route from which rank 0's node fetches this member's times. */
  readonly meshRoute: JobApiRoute = {
    prefix: PATH,
    handle: (_, response) => reply(response, 200, [...this.#byRank.values()])
  }

  /** The step times of this member's slowest process. */
  slowest(): StepTimes | undefined {
    return [...this.#byRank.values()].sort((a, b) => b.medianComputeMs - a.medianComputeMs)[0]
  }

  async #compare(worldSize: number): Promise<void> {
    if (this.#isComparing || !this.#checks.has(slowStepsWarning)) return
    this.#isComparing = true
    const remoteTimes = await Promise.all(
      this.#otherAddresses().map((address) => this.#fetchTimes(address).catch(() => []))
    )
    this.#isComparing = false
    const members = [[...this.#byRank.values()], ...remoteTimes].filter((processes) => processes.length > 0)
    // Compare only complete data: a process that has not reported may be the straggler.
    if (members.length < 2 || members.flat().length !== worldSize) return
    for (const check of this.#checks) {
      const warning = check(members.flat(), members.length)
      if (warning === undefined) continue
      this.#checks.delete(check)
      this.#warnings.push(warning)
    }
  }

  async #fetchTimes(address: string): Promise<StepTimes[]> {
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
    const response = await this.#agent.ask(address, { method: 'GET', path: PATH, signal })
    const body = await jsonOf(response, MAX_PROCESSES * MAX_BODY_BYTES).finally(() => response.destroy())
    return StepTimesSchema.array().parse(body)
  }
}
