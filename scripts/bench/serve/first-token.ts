/**
 * Measures how much a service's endpoint adds to the time to first token, compared with calling the engine directly,
 * and with two third-party LLM routers. Those routers forward within one machine, whereas a service forwards over an
 * encrypted stream into a sandbox on another node. All engines run the same program, and requests rotate among the
 * targets. Only the faster router is measured, because a slow one lets the CPUs enter sleep states, which delays the
 * next request.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { type Bench, median } from '../bench.ts'
import type { Target } from './client.ts'
import { installRouters, type Router } from './routers.ts'
import { ENGINE, ServeFixture } from './world.ts'

const ADDED_LATENCY = 'first_token_added_ms'
const OVERHEAD_OVER_ROUTER = 'first_token_over_quickest_router'
const ADDED_LATENCY_AFTER_PAUSE = 'first_token_after_pause_ms'
/** Long enough for the CPUs to enter sleep states and for their caches to go cold. */
const PAUSE_MS = 40
const ENGINE_PORT = 18_000
const PROMPT_CHARS = 1000
const ROUNDS = 5
const REQUESTS = 200
/** Discarded warm-up requests, during which the node JIT-compiles its code. The hottest paths are optimized last. */
const WARM_UP_REQUESTS = 3000
/** Attempts to reach a starting server, a quarter of a second apart. */
const MAX_ATTEMPTS = 120

/** Resolves once the target responds. */
async function waitUntilResponding(fixture: ServeFixture, target: Target): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await fixture.runClient({ do: 'alternate', targets: [target], rounds: 1, chars: PROMPT_CHARS, pauseMs: 0 })
      return
    } catch (error) {
      if (attempt === MAX_ATTEMPTS) throw error
      await sleep(250)
    }
  }
}

/** Starts the third-party routers, and returns those that work on this machine. */
async function startRouters(fixture: ServeFixture, engine: string, report: (line: string) => void) {
  const started: Array<{ router: Router; target: Target }> = []
  for (const [at, router] of (await installRouters(fixture.net.folder, report)).entries()) {
    const port = ENGINE_PORT + 1 + at
    fixture.start(router.command(port, engine))
    const target = { url: `http://127.0.0.1:${port}/v1`, key: '', model: 'tiny-llm' }
    try {
      await waitUntilResponding(fixture, target)
      started.push({ router, target })
    } catch (error) {
      report(`skipping ${router.name}, which did not respond: ${(error as Error).message}`)
    }
  }
  return started
}

export const bench: Bench = {
  measurements: [
    { name: ADDED_LATENCY, unit: 'ms', goal: 5, better: 'less' },
    { name: OVERHEAD_OVER_ROUTER, unit: '', goal: 2, better: 'less' },
    { name: ADDED_LATENCY_AFTER_PAUSE, unit: 'ms', goal: 5, better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  async run(report) {
    const fixture = await ServeFixture.up(1, [])
    try {
      const engine = `http://127.0.0.1:${ENGINE_PORT}`
      fixture.start(['python3', ENGINE], { PORT: String(ENGINE_PORT) })
      const direct = { url: `${engine}/v1`, key: '', model: 'tiny-llm' }
      await waitUntilResponding(fixture, direct)
      const routers = await startRouters(fixture, engine, report)
      /** Each target's median time to first token, minus that of the engine itself. */
      const measure = async (others: Target[], rounds: number, pauseMs = 0): Promise<number[]> => {
        const command = { do: 'alternate' as const, targets: [direct, ...others], rounds, chars: PROMPT_CHARS, pauseMs }
        const [directMs = 0, ...proxiedMs] = ((await fixture.runClient(command)).firstTokens ?? []).map(median)
        return proxiedMs.map((ms) => ms - directMs)
      }
      const [, ...routerOverheadsMs] = await measure(
        [fixture.target, ...routers.map(({ target }) => target)],
        WARM_UP_REQUESTS
      )
      const quickest = routers[routerOverheadsMs.indexOf(Math.min(...routerOverheadsMs))]
      const targets = [fixture.target, ...(quickest === undefined ? [] : [quickest.target])]
      const runs: Record<string, number[]> = {
        [ADDED_LATENCY]: [],
        [OVERHEAD_OVER_ROUTER]: [],
        [ADDED_LATENCY_AFTER_PAUSE]: []
      }
      for (const pauseMs of [0, PAUSE_MS]) {
        for (let round = 0; round < ROUNDS; round++) {
          const [swarmMs = 0, routerMs] = await measure(targets, REQUESTS, pauseMs)
          const routerSummary = routerMs === undefined ? '' : `, ${quickest?.router.name} ${routerMs.toFixed(2)} ms`
          report(`${pauseMs === 0 ? '' : 'after a pause: '}added by Swarm ${swarmMs.toFixed(2)} ms${routerSummary}`)
          runs[pauseMs === 0 ? ADDED_LATENCY : ADDED_LATENCY_AFTER_PAUSE]?.push(swarmMs)
          if (pauseMs === 0 && routerMs !== undefined) runs[OVERHEAD_OVER_ROUTER]?.push(swarmMs / routerMs)
        }
      }
      return runs
    } finally {
      await fixture.down()
    }
  }
}
