import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Example } from '../runner/definition.ts'

/** What each rank writes to `rank.json`. */
interface Rank {
  rank: number
  world: number
  loss: number[]
  /** A hash of the final weights. */
  weights: string
}

/** DistributedDataParallel with torchrun, on two of three providers. */
export const example: Example = {
  about: 'Plain DistributedDataParallel with torchrun, one process on each of two providers, without Ray code',
  network: { providers: 3 },
  steps: [
    {
      name: 'train',
      args: [
        ...['run', '--nodes', '2', '--per-node', '--requirements', 'requirements.txt', '--env', 'EPOCHS=3'],
        ...['--', 'torchrun', 'train.py']
      ],
      check: ({ find, output, stdout }, expect) => {
        const ranks = find('rank.json').map((file) => JSON.parse(readFileSync(join(output, file), 'utf8')) as Rank)
        expect('two processes formed one process group', ranks.length === 2 && ranks.every(({ world }) => world === 2))
        expect('they end with the same weights', new Set(ranks.map(({ weights }) => weights)).size === 1)
        const { loss = [] } = ranks[0] ?? {}
        const first = loss[0] ?? 0
        const last = loss.at(-1) ?? 0
        expect('the loss fell', last < first * 0.7, `from ${first} to ${last}`)
        expect('the model was downloaded from rank 0', find('model.pt').length === 1)
        expect('stdout has the lines of both ranks', new Set(stdout.match(/^rank \d of 2/gm)).size === 2, stdout)
      }
    }
  ]
}
