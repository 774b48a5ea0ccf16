/**
 * Paths of programs that speak OpenAI's API. Some answer questions, and with others an owner manages the program, such as
 * `unload_lora_adapter`. Engines invent new ones with each release, so guests get only those that are known to answer.
 */

/** Those of OpenAI, and of vLLM, SGLang, llama.cpp, Anthropic, Cohere and Ollama for the same work. */
const ASKED = [
  String.raw`chat/completions(?:/batch)?`,
  'completions?',
  String.raw`responses(?:/[\w-]+/cancel)?`,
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
/** Descriptions of the program and its models, and whether it is well. */
const READ = [
  String.raw`models(?:/(?!\.\.)[^/]+)?`,
  String.raw`responses/[\w-]+`,
  'audio/voices|api/tags',
  String.raw`health|ping|version|docs|redoc|openapi\.json`
]
const POSTED = pathsOf(ASKED)
const GOTTEN = pathsOf(READ)
/** Paths whose answers are no text that a model has written. */
const WITHOUT_TEXT =
  /\/(?:embed\w*|pooling|classify|score|rerank\w*|moderations|speech|generations|edits|variations)\/?(?:\?|$)/
/** Paths that only count or change the words of a question. */
const WITHOUT_MODEL = /\/(?:count_tokens|tokenize|detokenize|apply-template|cancel)\/?(?:\?|$)/

/** @param path the one that the program gets */
export function isForGuests(method: string, path: string): boolean {
  const [bare = ''] = path.split('?', 1)
  if (method === 'POST') return POSTED.test(bare)
  return (method === 'GET' || method === 'HEAD') && GOTTEN.test(bare)
}

/** What an answer at this path costs: tokens for question and answer, for the question alone, or none. */
export function costOf(method: string, path: string): 'both' | 'question' | 'none' {
  if (method !== 'POST' || WITHOUT_MODEL.test(path)) return 'none'
  return WITHOUT_TEXT.test(path) ? 'question' : 'both'
}

function pathsOf(paths: readonly string[]): RegExp {
  return new RegExp(String.raw`^/(?:v[12]/)?(?:${paths.join('|')})/?$`)
}
