/** The training flags of `swarm finetune`. */
import { existsSync } from 'node:fs'
import * as kinds from '../../../jobs/fields/kinds.ts'
import type { AsFlags } from '../../../jobs/fields/parts.ts'
import { UsageError } from '../../command/errors.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { readAs } from '../../submit/job/values.ts'

export const TRAINING_FIELDS = {
  epochs: {
    kind: kinds.integer(1, 1000),
    meaning: 'passes over the examples (default: 3, or up to 25 for few examples)'
  },
  batchSize: { kind: kinds.integer(1, 4096), meaning: 'examples per step (default: 8)' },
  learningRate: {
    kind: kinds.text(/^[\d.]+(e-?\d+)?$/i, 'a number, like 2e-4', 'RATE'),
    meaning: 'peak learning rate (default: 2e-4)'
  },
  maxTokens: {
    kind: kinds.integer(2, 1_048_576),
    meaning: 'truncate examples to this length, and reserve memory for it (default: refuse examples above 4096)'
  },
  rank: {
    kind: kinds.integer(1, 512),
    meaning: 'LoRA rank; a higher one learns more, and needs more memory (default: 16)'
  },
  alpha: { kind: kinds.amount(4096), meaning: 'LoRA alpha, which scales the adapter (default: twice the rank)' },
  seed: { kind: kinds.integer(0, 2_147_483_647), meaning: 'random seed (default: 0)' },
  baseBits: {
    kind: kinds.oneOf(['16', '4', 'auto']),
    meaning: 'precision of the base weights: 16, 4 (QLoRA) or auto, which is 16 if one free GPU fits (default: auto)'
  },
  activationBits: {
    kind: kinds.oneOf(['8', 'full', 'auto']),
    meaning: 'precision of activations between providers: 8, full or auto, which is 8 on slow links (default: auto)'
  }
}

export const EXPORT_FORMATS = ['merged', 'gguf'] as const
export type ExportFormat = (typeof EXPORT_FORMATS)[number]

export interface FinetuneFlags extends RunFlags, AsFlags<typeof TRAINING_FIELDS> {
  resume?: string
  validation?: string
  export?: string[]
  columns?: string
  chat?: boolean
  rowPerAnswer?: boolean
}

/** @throws UsageError */
export function exportsOf({ export: flagValues = [] }: FinetuneFlags): ExportFormat[] {
  const names = flagValues.flatMap((each) => each.split(','))
  const formats = names.map((name) => readAs(kinds.oneOf<string>(EXPORT_FORMATS), '--export', name))
  return EXPORT_FORMATS.filter((format) => formats.includes(format))
}

/**
 * Parses `--validation 5%` as 0.05. Undefined if the flag names a file.
 * @throws UsageError
 */
export function validationShare(validation: string | undefined): number | undefined {
  if (validation === undefined || !/^[-\d.,]+ ?%?$/.test(validation) || existsSync(validation)) return undefined
  const share = validation.endsWith('%') ? Number(`${validation.slice(0, -1).trim()}e-2`) : NaN
  if (share > 0 && share < 1) return share
  throw new UsageError(`--validation: '${validation}' is not accepted; use a share above 0% and below 100%, like 5%`)
}
