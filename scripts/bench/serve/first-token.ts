/**
 * How much later the first token comes through the address of a service than from the engine itself, beside two other routers.
 * Those pass requests on in the same machine. A service's go to another node over an encrypted stream, and into its sandbox. All
 * engines run the same program, and requests take turns. Of the routers only the quickest one takes part: a slow one lets the
 * processors fall asleep, and those who come after it wait for them.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { type Bench, median } from '../bench.ts'
import type { Target } from './client.ts'
import { installRouters, type Router } from './routers.ts'
import { ENGINE, ServeWorld } from './world.ts'

const ADDED = 'first_token_added_ms'
const OVER_ROUTER = 'first_token_over_quickest_router'
const AFTER_PAUSE = 'first_token_after_pause_ms'
/** Long enough for processors to fall asleep and forget what they had in their caches. */
const PAUSE_MS = 40
const ENGINE_PORT = 18_000
const CHARS = 1000
const ROUNDS = 5
const REQUESTS = 200
/** A node compiles its code while it answers the first ones, the most used parts last. They do not count. */
const WARM_UP = 3000
/** Attempts until a program listens, a quarter of a second apart. */
const TRIES = 120

/** Resolves once the target answers. */
async function untilAnswers(world: ServeWorld, target: Target): Promise<void> {
  for (let tried = 1; ; tried++) {
    try {
      await world.ask({ do: 'alternate', targets: [target], rounds: 1, chars: CHARS, pauseMs: 0 })
      return
    } catch (error) {
      if (tried === TRIES) throw error
      await sleep(250)
    }
  }
}

/** Starts the routers that work here. */
async function startRouters(world: ServeWorld, engine: string, report: (line: string) => void) {
  const started: Array<{ router: Router; target: Target }> = []
  for (const [at, router] of (await installRouters(world.net.folder, report)).entries()) {
    const port = ENGINE_PORT + 1 + at
    world.start(router.command(port, engine))
    const target = { url: `http://127.0.0.1:${port}/v1`, key: '', model: 'tiny-llm' }
    try {
      await untilAnswers(world, target)
      started.push({ router, target })
    } catch (error) {
      report(`skipping ${router.name}, which did not respond: ${(error as Error).message}`)
    }
  }
  return started
}

export const bench: Bench = {
  measurements: [
    { name: ADDED, unit: 'ms', goal: 5, better: 'less' },
    { name: OVER_ROUTER, unit: '', goal: 2, better: 'less' },
    { name: AFTER_PAUSE, unit: 'ms', goal: 5, better: 'less' }
  ],
  missing: async () => (await whyNot()) || undefined,
  async run(report) {
    const world = await ServeWorld.up(1, [])
    try {
      const engine = `http://127.0.0.1:${ENGINE_PORT}`
      world.start(['python3', ENGINE], { PORT: String(ENGINE_PORT) })
      const direct = { url: `${engine}/v1`, key: '', model: 'tiny-llm' }
      await untilAnswers(world, direct)
      const routers = await startRouters(world, engine, report)
      /** How much later than from the engine itself the first token comes from each of the others. */
      const measure = async (others: Target[], rounds: number, pauseMs = 0): Promise<number[]> => {
        const order = { do: 'alternate' as const, targets: [direct, ...others], rounds, chars: CHARS, pauseMs }
        const [plain = 0, ...later] = ((await world.ask(order)).firstTokens ?? []).map(median)
        return later.map((ms) => ms - plain)
      }
      const [, ...warm] = await measure([world.target, ...routers.map(({ target }) => target)], WARM_UP)
      const quickest = routers[warm.indexOf(Math.min(...warm))]
      const targets = [world.target, ...(quickest === undefined ? [] : [quickest.target])]
      const runs: Record<string, number[]> = { [ADDED]: [], [OVER_ROUTER]: [], [AFTER_PAUSE]: [] }
      for (const pauseMs of [0, PAUSE_MS]) {
        for (let round = 0; round < ROUNDS; round++) {
          const [ours = 0, theirs] = await measure(targets, REQUESTS, pauseMs)
          const beside = theirs === undefined ? '' : `, ${quickest?.router.name} ${theirs.toFixed(2)} ms`
          report(`${pauseMs === 0 ? '' : 'after a pause: '}added by Swarm ${ours.toFixed(2)} ms${beside}`)
          runs[pauseMs === 0 ? ADDED : AFTER_PAUSE]?.push(ours)
          if (pauseMs === 0 && theirs !== undefined) runs[OVER_ROUTER]?.push(ours / theirs)
        }
      }
      return runs
    } finally {
      await world.down()
    }
  }
}
