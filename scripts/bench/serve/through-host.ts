/**
 * Measures what the way through a deputy's host adds to a guest's time to first token. One guest has joined two services
 * with the same engine on the same provider, one on the laptop and one on its deputy, and her requests alternate. The
 * deputy's own connection to the provider also passes the host, and counts too.
 */
import { readFileSync } from 'node:fs'
import type { ServiceList } from '../../../node/workloads/serving/services.ts'
import { DeputyLab } from '../../../testnet/deputies/_lab.ts'
import { missingSitePrerequisites } from '../../../testnet/rootless/site.ts'
import { type Bench, median } from '../bench.ts'
import { alternate } from './client.ts'
import { ENGINE } from './world.ts'

const ADDED_LATENCY = 'first_token_through_host_ms'
const PROMPT_CHARS = 1000
const ROUNDS = 5
const REQUESTS = 200
/** Discarded, as in `first-token.ts`. */
const WARM_UP_REQUESTS = 3000
const PLACES = { direct: [], hosted: ['--on=@deputy'] }

export const bench: Bench = {
  measurements: [{ name: ADDED_LATENCY, unit: 'ms', goal: 2, better: 'less' }],
  missing: async () => missingSitePrerequisites({ hasContainers: false }).join(', ') || undefined,
  async run(report) {
    const lab = new DeputyLab()
    try {
      await lab.up()
      const guest = await lab.add('guest', { SWARM_OFFER: 'false' })
      await lab.laptop.write({ 'main.py': readFileSync(ENGINE, 'utf8') })
      for (const [name, on] of Object.entries(PLACES)) {
        const flags = ['--yes', '--name', name, '--cpus=0.5', '--memory=300MB']
        await lab.laptop.ok(...on, 'serve', ...flags, '--', 'python3', 'main.py')
        await guest.ok('serve', 'join', (await lab.laptop.ok(...on, 'serve', 'invite', name, `${name}-guest`)).trim())
      }
      const { address: url, key } = await guest.json<ServiceList>('serve', 'list')
      const targets = Object.keys(PLACES).map((model) => ({ url, key, model }))
      const measure = async (rounds: number): Promise<number[]> => {
        const { firstTokens = [] } = await alternate({
          do: 'alternate',
          targets,
          rounds,
          chars: PROMPT_CHARS,
          pauseMs: 0
        })
        return firstTokens.map(median)
      }
      await measure(WARM_UP_REQUESTS)
      const addedMs: number[] = []
      for (let round = 0; round < ROUNDS; round++) {
        const [directMs = 0, hostedMs = 0] = await measure(REQUESTS)
        report(`direct ${directMs.toFixed(2)} ms, through the host ${hostedMs.toFixed(2)} ms`)
        addedMs.push(hostedMs - directMs)
      }
      return { [ADDED_LATENCY]: addedMs }
    } finally {
      await lab.down()
    }
  }
}
