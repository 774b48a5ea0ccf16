import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Example, Step } from '../runner/definition.ts'

interface Rank {
  rank: number
  world: number
  steps: number
  weights: number[]
}

/** A step that runs a program with no multi-node code on two providers, and checks that they join one training run. */
function step(name: string, ...command: string[]): Step {
  return {
    name,
    args: [
      'run',
      '--nodes',
      '2',
      '--per-node',
      '--memory',
      '1500MB',
      '--requirements',
      'requirements.txt',
      '--',
      ...command
    ],
    check: ({ find, output }, expect) => {
      const ranks = find('rank.json').map((file) => JSON.parse(readFileSync(join(output, file), 'utf8')) as Rank)
      const rankLabels = ranks.map(({ rank, world }) => `${rank} of ${world}`).sort()
      expect('two providers join one training run', rankLabels.join() === '0 of 2,1 of 2', rankLabels.join())
      expect('they end with the same weights', new Set(ranks.map(({ weights }) => String(weights))).size === 1)
      expect(
        'each runs half of the steps',
        ranks.every(({ steps }) => steps === 8),
        ranks.map(({ steps }) => steps).join()
      )
    }
  }
}

export const example: Example = {
  about: 'Lightning, Accelerate and the Transformers Trainer on two providers, with no code changes',
  network: { providers: 3 },
  steps: [
    step('lightning', 'python', 'train_lightning.py'),
    step('accelerate', 'accelerate', 'launch', 'train_accelerate.py'),
    step('transformers', 'python', 'train_transformers.py')
  ]
}
