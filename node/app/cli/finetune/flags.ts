/** The training flags of `swarm finetune`. */
import * as kinds from '../../../jobs/fields/kinds.ts'
import type { AsFlags } from '../../../jobs/fields/parts.ts'
import type { RunFlags } from '../../submit/job/submission.ts'

export const TRAINING_FIELDS = {
  epochs: {
    kind: kinds.whole(1, 1000),
    meaning: 'passes over the examples (default: 3, or up to 25 for few examples)'
  },
  batchSize: { kind: kinds.whole(1, 4096), meaning: 'examples per step (default: 8)' },
  learningRate: {
    kind: kinds.text(/^[\d.]+(e-?\d+)?$/i, 'a number, like 2e-4', 'RATE'),
    meaning: 'peak learning rate (default: 2e-4)'
  },
  maxTokens: {
    kind: kinds.whole(2, 1_048_576),
    meaning:
      'truncate examples to this length, and reserve memory for it (default: 4096, with memory for the longest example)'
  },
  seed: { kind: kinds.whole(0, 2_147_483_647), meaning: 'random seed (default: 0)' },
  baseBits: {
    kind: kinds.oneOf(['16', '4', 'auto']),
    meaning: 'precision of the base weights: 16, 4 (QLoRA) or auto, which is 16 if one free GPU fits (default: auto)'
  },
  activationBits: {
    kind: kinds.oneOf(['8', 'full', 'auto']),
    meaning: 'precision of activations between providers: 8, full or auto, which is 8 on slow links (default: auto)'
  }
}

export interface FinetuneFlags extends RunFlags, AsFlags<typeof TRAINING_FIELDS> {
  resume?: string
  validation?: string
}
