/** Embedding and reranking models on CPUs, served with sentence-transformers. On GPUs, vLLM serves both. */
import { modelConfigIn } from '../../files/models/known-model.ts'
import { configOf, type Engine, type ServeRequest } from './engine.ts'
import { hasFile, modelServer } from './model-server.ts'

/** Memory is `besideGb` of overhead, plus `times` the size of the model's files. */
const SERVER_DEFAULTS = { requirements: 'texts.txt', besideGb: 0.7, times: 1 }

export const RERANKING: Engine = {
  fits: (request) => request.flags.gpus === undefined && isCrossEncoder(request),
  service: (request) => modelServer(request, { program: 'reranking', ...SERVER_DEFAULTS })
}

export const EMBEDDINGS: Engine = {
  fits: (request) => request.flags.gpus === undefined && hasFile(request, 'modules.json'),
  service: (request) => modelServer(request, { program: 'embeddings', ...SERVER_DEFAULTS })
}

/** A cross-encoder gives one score for a query and a document. A model with more labels is a classifier. */
function isCrossEncoder(request: ServeRequest): boolean {
  const { model } = request
  if (model === undefined) return false
  if (modelConfigIn(model, 'config_sentence_transformers.json')['model_type'] === 'CrossEncoder') return true
  const { architectures, id2label, num_labels: labels } = configOf(request)
  const labelCount = typeof id2label === 'object' && id2label !== null ? Object.keys(id2label).length : labels
  return String(architectures).endsWith('ForSequenceClassification') && labelCount === 1
}
