/**
 * Classifies the paths of OpenAI-compatible servers. Some run inference, and others are for administration, such as
 * `unload_lora_adapter`. Engines add paths with each release, so guests (clients other than the service's owner) are
 * limited to an allowlist.
 */

/** OpenAI's inference paths, and their equivalents in vLLM, SGLang, llama.cpp, Anthropic, Cohere and Ollama. */
const INFERENCE_PATHS = [
  String.raw`chat/completions(?:/batch)?`,
  'completions?',
  String.raw`responses(?:/input_tokens|/[\w-]+/cancel)?`,
  'embeddings?|embed|pooling|classify',
  'score|rerank|reranking',
  'audio/(?:transcriptions|translations|speech)',
  'images/(?:generations|edits|variations)',
  'moderations',
  'messages(?:/count_tokens)?',
  'tokenize|detokenize|apply-template',
  'generate|generate_stream|infill|invocations',
  'inference/v1/generate|cohere/v2/chat|api/(?:chat|generate|embed|embeddings)'
]
/** Read-only paths, such as server information, model lists and health checks. */
const READ_ONLY_PATHS = [
  String.raw`models(?:/(?!\.\.)[^/]+)?`,
  String.raw`responses/[\w-]+`,
  'audio/voices|api/tags',
  String.raw`health|ping|version|docs|redoc|openapi\.json`
]
const GUEST_POST_PATTERN = patternOf(INFERENCE_PATHS)
const GUEST_GET_PATTERN = patternOf(READ_ONLY_PATHS)
/** Paths whose responses are not generated text. */
const NON_TEXT_PATTERN =
  /\/(?:embed\w*|pooling|classify|score|rerank\w*|moderations|speech|generations|edits|variations)\/?(?:\?|$)/
/** Paths that run no model, such as those that only tokenize or format a prompt. */
const NO_INFERENCE_PATTERN = /\/(?:count_tokens|input_tokens|tokenize|detokenize|apply-template|cancel)\/?(?:\?|$)/

/** @param path the path that the replica receives */
export function isForGuests(method: string, path: string): boolean {
  const [pathname = ''] = path.split('?', 1)
  if (method === 'POST') return GUEST_POST_PATTERN.test(pathname)
  return (method === 'GET' || method === 'HEAD') && GUEST_GET_PATTERN.test(pathname)
}

/** Which tokens a request is charged for: prompt and completion (`both`), only the prompt (`question`), or none. */
export function costOf(method: string, path: string): 'both' | 'question' | 'none' {
  if (method !== 'POST' || NO_INFERENCE_PATTERN.test(path)) return 'none'
  return NON_TEXT_PATTERN.test(path) ? 'question' : 'both'
}

function patternOf(paths: readonly string[]): RegExp {
  return new RegExp(String.raw`^/(?:v[12]/)?(?:${paths.join('|')})/?$`)
}
