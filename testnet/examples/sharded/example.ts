import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Example } from '../runner/definition.ts'

/** What each pipeline-parallel stage writes to `stage.json`. */
interface Stage {
  stage: number
  parameters: number
  loss: number[]
  /** The stage's peak memory use. */
  mib: number
}

/**
 * Each provider's memory limit. It is too small for all parameters plus AdamW's moments, but fits half of them plus
 * Ray.
 */
const CAP_MIB = 2800

/** A model that runs out of memory on one provider and is trained on two. */
export const example: Example = {
  about: `A model whose parameters and optimizer state exceed a provider's ${CAP_MIB} MiB: killed on one, trained on two`,
  network: { providers: 2, memoryMib: CAP_MIB },
  steps: [
    {
      name: 'one',
      args: ['run', 'job.yaml', '--nodes', '1'],
      exitCode: 137,
      check: ({ stderr, find }, expect) => {
        expect(
          'Swarm reports the memory limit',
          stderr.includes(`out of memory: limit ${CAP_MIB} MiB`),
          stderr.slice(-600)
        )
        expect('nothing was trained', find('stage.json').length === 0)
      }
    },
    {
      name: 'two',
      args: ['run', 'job.yaml', '--env', 'STEPS=3'],
      check: ({ find, output }, expect) => {
        const stages = find('stage.json').map((file) => JSON.parse(readFileSync(join(output, file), 'utf8')) as Stage)
        // Each parameter takes three float32 values: itself and AdamW's two moments.
        const bytes = 12 * stages.reduce((sum, { parameters }) => sum + parameters, 0)
        expect('parameters and moments exceed the cap', bytes > CAP_MIB * 2 ** 20, `${Math.round(bytes / 2 ** 20)} MiB`)
        expect(
          'each of two stages holds half of the model',
          stages.length === 2 && stages.every(({ mib }) => mib < CAP_MIB)
        )
        const { loss = [] } = stages.find(({ stage }) => stage === 1) ?? {}
        const first = loss[0] ?? 0
        const last = loss.at(-1) ?? 0
        expect('the loss fell', last < first, `from ${first} to ${last}`)
      }
    }
  ]
}
