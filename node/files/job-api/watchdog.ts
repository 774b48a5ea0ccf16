/**
 * `POST /watchdog`: receives heartbeats from the monitors of `node/python/_swarm_watchdog`. If a monitor stops sending
 * them, the program has hung.
 */
import * as z from 'zod'
import { JobApiRefusal, type JobApiRoute, jsonOf, reply } from './route.ts'

const MAX_BODY_BYTES = 1024
const MAX_MONITORS = 64

const Heartbeat = z.object({ monitor: z.int(), limitSeconds: z.int().min(1) })

export class Watchdog {
  readonly #monitors = new Map<number, { limitSeconds: number; secondsSinceHeartbeat: number }>()
  readonly #hung = Promise.withResolvers<string>()
  /** Resolves with the reason when the program hangs. Never resolves after `close`. */
  readonly hung: Promise<string> = this.#hung.promise
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  readonly route: JobApiRoute = {
    prefix: '/watchdog',
    handle: async (request, response) => {
      if (request.method !== 'POST') throw new JobApiRefusal(405, 'heartbeats must use POST')
      const { data, error } = Heartbeat.safeParse(await jsonOf(request, MAX_BODY_BYTES))
      if (error !== undefined) throw new JobApiRefusal(400, z.prettifyError(error))
      if (this.#monitors.size >= MAX_MONITORS && !this.#monitors.has(data.monitor))
        throw new JobApiRefusal(429, `a program can have at most ${MAX_MONITORS} monitors`)
      this.#monitors.set(data.monitor, { limitSeconds: data.limitSeconds, secondsSinceHeartbeat: 0 })
      if (!this.#isClosed) this.#timer ??= setInterval(() => this.#tick(), 1000).unref()
      reply(response, 204)
    }
  }

  close(): void {
    this.#isClosed = true
    clearInterval(this.#timer)
  }

  /** Counts ticks instead of reading a clock, so that a pause of this node is not blamed on the program. */
  #tick(): void {
    for (const monitor of this.#monitors.values()) {
      monitor.secondsSinceHeartbeat += 1
      if (monitor.secondsSinceHeartbeat > monitor.limitSeconds)
        this.#hung.resolve(`its process hung for ${monitor.limitSeconds} s`)
    }
  }
}
