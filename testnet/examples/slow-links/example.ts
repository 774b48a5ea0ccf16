import type { HomeOptions } from '../../local/plan.ts'
import type { Example, Step } from '../runner/definition.ts'

/** What each rank of train.py writes. */
export interface RankReport {
  curve: Array<[seconds: number, loss: number]>
  sentBytes: number
  weights: string
}

export const HOME_LINKS: HomeOptions = { nat: 'easy', meetingPoints: 1, rateMbits: 40, delayMs: () => 20 }

export function trainingArgs(nodes: number, mode: string, batches: number): string[] {
  const sync = mode === 'ddp' ? ['--per-node', '--ray', 'none'] : ['--sync', mode]
  const needs = ['--nodes', `${nodes}`, '--memory', '1500MB', '--requirements', 'requirements.txt']
  return ['run', ...needs, ...sync, '--', 'torchrun', 'train.py', '--batches', `${batches}`]
}

const table: string[] = []

function step(name: string, nodes: number, mode: string): Step {
  return {
    name,
    args: trainingArgs(nodes, mode, 60),
    check: ({ json, stdout, stderr }, expect) => {
      const { curve, weights, sentBytes } = json('rank0.json') as RankReport
      const [seconds = NaN, loss = NaN] = curve.at(-1) ?? []
      expect('the held-out loss fell', loss < (curve[0]?.[1] ?? 0))
      if (nodes > 1) expect('both end with the same weights', (json('rank1.json') as RankReport).weights === weights)
      if (name === 'ddp') expect('the log suggests --sync', (stdout + stderr).includes('--sync'))
      table.push(
        `${name.padEnd(12)}${seconds.toFixed(0)} s, loss ${loss.toFixed(2)}, ${(sentBytes / 1e6).toFixed(0)} MB sent`
      )
    }
  }
}

export const example: Example = {
  about: 'One DDP script on one provider, and on two behind links of 40 Mbit/s, with and without --sync',
  network: { providers: 2, homes: HOME_LINKS },
  withoutRay: true,
  steps: [step('one', 1, 'ddp'), step('ddp', 2, 'ddp'), step('compressed', 2, 'compressed'), step('local', 2, 'local')],
  summary: () => table
}
