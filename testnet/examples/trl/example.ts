import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { readAdapter } from '../../../node/app/engines/adapter-files.ts'
import type { Example, Expect, StepRun } from '../runner/definition.ts'
import type { ExampleNetwork } from '../runner/network.ts'
import { pythonWith } from '../serve/hub.ts'

/** A randomly initialized model needs higher learning rates than a pretrained one. */
const DPO_FLAGS = ['--learning-rate', '2e-3']
const GRPO_FLAGS = ['--learning-rate', '2e-2', '--steps', '50']

/** Runs a script on this machine, in the scratch folder. */
async function runLocally({ folder, scratch }: ExampleNetwork, script: string, ...args: string[]): Promise<void> {
  const { executable, env } = await pythonWith(join(folder, 'requirements.txt'))
  await execa(executable, [join(folder, script), ...args], {
    cwd: scratch,
    env: { ...env, HF_HOME: join(scratch, 'hub'), HF_HUB_OFFLINE: '1', OMP_NUM_THREADS: '1' },
    timeout: 600_000
  })
}

async function runArgs(network: ExampleNetwork, flags: string[], script: string, args: string[]): Promise<string[]> {
  const model = join(network.scratch, 'model')
  await runLocally(network, '../fine-tune-service/make_model.py', model)
  // With these flags, the jobs use the same Python environment as `swarm finetune`.
  const packages = ['--requirements', 'requirements.txt', '--ray', 'none']
  const job = [...packages, '--memory', '1500MB', '--data', `model=${model}`]
  return ['run', ...flags, ...job, '--', 'python', script, '/data/model', ...args]
}

/** The values of a metric that the trainer logged. */
function curve({ json }: StepRun, metric: string): number[] {
  const state = json('trainer_state.json') as { log_history: Array<Record<string, number>> }
  return state.log_history.flatMap((entry) => entry[metric] ?? [])
}

/** Reads all weights of a float32 adapter into one array. */
function weightsOf(adapter: string): Float32Array {
  const file = readFileSync(join(adapter, 'adapter_model.safetensors'))
  return new Float32Array(Uint8Array.from(file.subarray(8 + Number(file.readBigUInt64LE()))).buffer)
}

/** Checks that `swarm serve --adapter` accepts the results, and returns the adapter's folder. */
function checkAdapter({ output }: StepRun, expect: Expect): string {
  const { dir, rank } = readAdapter(output)
  expect('`swarm serve --adapter` accepts the result', rank === 16, `rank ${rank}`)
  return dir
}

export const example: Example = {
  about: 'DPO on two providers and GRPO on one, with ordinary TRL scripts',
  network: { providers: 2 },
  withoutRay: true,
  steps: [
    {
      name: 'dpo',
      args: async (network) => await runArgs(network, ['--nodes', '2', '--per-node'], 'dpo.py', DPO_FLAGS),
      check: async (run, expect) => {
        const margins = curve(run, 'rewards/margins')
        const grows = (margins.at(-1) ?? 0) > (margins[0] ?? Infinity) + 1
        expect('the margin of the chosen answers grows', grows, margins.join(' '))

        const { folder, scratch } = run.network
        copyFileSync(join(folder, 'preferences.jsonl'), join(scratch, 'preferences.jsonl'))
        await runLocally(run.network, 'dpo.py', 'model', ...DPO_FLAGS, '--batch-size', '4')
        const local = weightsOf(join(scratch, 'adapter'))
        const remote = weightsOf(checkAdapter(run, expect))
        // The distance is about 1e-6 if the ranks synchronize, and 0.7 if a rank trains alone.
        const distance = Math.hypot(...local.map((weight, at) => weight - (remote[at] ?? NaN)))
        expect('the adapter equals that of one local process with both batches', distance < 0.01, String(distance))
      }
    },
    {
      name: 'grpo',
      args: async (network) => await runArgs(network, [], 'grpo.py', GRPO_FLAGS),
      check: (run, expect) => {
        const rewards = curve(run, 'reward')
        // The threshold is loose because other CPUs can sample different completions. With each of six seeds, the
        // reward rose by more than 4.
        const rises = Math.max(...rewards.slice(-3)) > (rewards[0] ?? Infinity) + 2
        expect('the reward rises', rises, rewards.join(' '))
        checkAdapter(run, expect)
      }
    }
  ]
}
