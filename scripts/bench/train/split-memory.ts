/**
 * The peak memory of the largest of three pipeline-parallel fine-tuning stages, divided by that of an unsplit run.
 * Memory used by imports is excluded. It runs on CPUs.
 */
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { openRanks, type TuningRunResult, TuningLab } from '../../../testnet/tuning/lab.ts'
import type { Bench } from '../bench.ts'

const SMOLLM2_135M = {
  vocab_size: 49_152,
  hidden_size: 576,
  intermediate_size: 1536,
  num_hidden_layers: 30,
  num_attention_heads: 9,
  num_key_value_heads: 3,
  head_dim: 64,
  tie_word_embeddings: true
}
/** Layers per stage, in proportion to GPUs of 24, 16 and 12 GB. */
const LAYERS = [14, 9, 7]

export const bench: Bench = {
  measurements: [{ name: 'split_tuning_memory_over_unsplit', unit: 'ratio', goal: 0.6, better: 'less' }],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    using ranks = await openRanks()
    const lab = await TuningLab.create(ranks, 'llama', SMOLLM2_135M)
    const env = { N_EPOCHS: '1', BATCH_SIZE: '8', CHECKPOINT_SECONDS: '0' }
    const peaks = ({ members }: TuningRunResult): number[] => members.map(({ peakMib }) => Math.round(peakMib))
    const [unsplit = NaN] = peaks(await lab.tune({ env }))
    const stages = peaks(await lab.tune({ layers: LAYERS, env }))
    report(`unsplit: ${unsplit} MiB; stages: ${stages.join(', ')} MiB`)
    return { split_tuning_memory_over_unsplit: [Math.max(...stages) / unsplit] }
  }
}
