/** sentence-transformers on CPUs, for models that compare texts: embeddings, and reranking. vLLM does both on GPUs. */
import { objectIn } from '../../files/models/known-model.ts'
import { configOf, type Engine, type Wanted } from './engine.ts'
import { hasFile, modelServer } from './model-server.ts'

const SHARED = { requirements: 'texts.txt', besideGb: 0.7, times: 1 }

export const RERANKING: Engine = {
  fits: (wanted) => wanted.flags.gpus === undefined && isCrossEncoder(wanted),
  service: (wanted) => modelServer(wanted, { program: 'reranking', ...SHARED })
}

export const EMBEDDINGS: Engine = {
  fits: (wanted) => wanted.flags.gpus === undefined && hasFile(wanted, 'modules.json'),
  service: (wanted) => modelServer(wanted, { program: 'embeddings', ...SHARED })
}

/** A cross-encoder gives one score for a query and a document. A model with more labels is a classifier. */
function isCrossEncoder(wanted: Wanted): boolean {
  const { model } = wanted
  if (model === undefined) return false
  if (objectIn(model, 'config_sentence_transformers.json')['model_type'] === 'CrossEncoder') return true
  const { architectures, id2label, num_labels: labels } = configOf(wanted)
  const count = typeof id2label === 'object' && id2label !== null ? Object.keys(id2label).length : labels
  return String(architectures).endsWith('ForSequenceClassification') && count === 1
}
