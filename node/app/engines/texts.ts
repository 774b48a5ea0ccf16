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

/** These read a question and a text together, and give one number. With more numbers a model sorts texts into classes. */
function isCrossEncoder(wanted: Wanted): boolean {
  const { model } = wanted
  if (model === undefined) return false
  if (objectIn(model, 'config_sentence_transformers.json')['model_type'] === 'CrossEncoder') return true
  const { architectures, id2label, num_labels: labels } = configOf(wanted)
  const count = typeof id2label === 'object' && id2label !== null ? Object.keys(id2label).length : labels
  return String(architectures).endsWith('ForSequenceClassification') && count === 1
}
