import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import type { HomeOptions } from '../../local/plan.ts'
import type { Example, Step } from '../runner/definition.ts'
import { pythonWith } from '../serve/hub.ts'

/** What each rank of train.py writes. */
export interface RankReport {
  curve: Array<[seconds: number, loss: number]>
  sentBytes: number
  /** A hash of the final weights. */
  weights: string
}

export const FOLDER = import.meta.dirname
/** Emulated home networks with slow uplinks. `meetingPoints` is the number of bootstrap nodes. */
export const HOME_LINKS: HomeOptions = { nat: 'easy', meetingPoints: 1, rateMbits: 40, delayMs: () => 20 }

/** Pretrains the base model on this machine, unless it already exists. */
export async function pretrain(say: (line: string) => void, signal = new AbortController().signal): Promise<void> {
  if (existsSync(join(FOLDER, 'base/weights.pt'))) return
  const { executable, env } = await pythonWith(join(FOLDER, 'requirements.txt'), say, signal)
  say('pretraining the base model')
  for await (const line of execa(executable, ['-B', 'pretrain.py'], { cwd: FOLDER, env, cancelSignal: signal }))
    say(line)
}

export function fineTuningArgs(steps: number): string[] {
  return ['--data', 'base=./base', '--', 'torchrun', 'train.py', '--steps', `${steps}`]
}

/** @param program the program's extra `swarm run` flags, then `--` and its command */
export function trainingArgs(nodes: number, mode: string, program: readonly string[]): string[] {
  const syncFlags = mode === 'ddp' ? ['--per-node', '--ray', 'none'] : ['--sync', mode]
  const resourceFlags = ['--nodes', `${nodes}`, '--memory', '1500MB', '--requirements', 'requirements.txt']
  return ['run', ...resourceFlags, ...syncFlags, ...program]
}

const summaryLines: string[] = []

function step(name: string, nodes: number, mode: string): Step {
  return {
    name,
    args: trainingArgs(nodes, mode, fineTuningArgs(80)),
    check: ({ json, stdout, stderr }, expect) => {
      const { curve, weights, sentBytes } = json('rank0.json') as RankReport
      const [seconds = NaN, loss = NaN] = curve.at(-1) ?? []
      expect('the held-out loss fell', loss < (curve[0]?.[1] ?? 0))
      if (nodes > 1) expect('both end with the same weights', (json('rank1.json') as RankReport).weights === weights)
      if (name === 'ddp') expect('the log suggests --sync', (stdout + stderr).includes('--sync'))
      summaryLines.push(
        `${name.padEnd(12)}${seconds.toFixed(0)} s, loss ${loss.toFixed(2)}, ${(sentBytes / 1e6).toFixed(0)} MB sent`
      )
    }
  }
}

export const example: Example = {
  about: 'A fine-tuning with DDP on one provider, and on two behind links of 40 Mbit/s, with and without --sync',
  network: { providers: 2, homes: HOME_LINKS },
  withoutRay: true,
  prepare: async ({ say, signal }) => await pretrain(say, signal),
  steps: [step('one', 1, 'ddp'), step('ddp', 2, 'ddp'), step('compressed', 2, 'compressed'), step('local', 2, 'local')],
  summary: () => summaryLines
}
