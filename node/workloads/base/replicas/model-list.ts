/** Parses the response to `GET /v1/models`. It comes from someone else's machine, so its size is limited. */
import type { IncomingMessage } from 'node:http'

const MAX_CHARS = 1_000_000
const MAX_MODELS = 1_000

/** The most tokens that one request may have, by model name. */
export type ContextLengths = Readonly<Record<string, number>>

export interface ModelList {
  models: string[]
  contextLengths: ContextLengths
}

/** What the gateway must know of a server that runs llama.cpp. */
export interface LlamaCpp {
  contextLength: number
}

/** vLLM and SGLang report `max_model_len`. llama.cpp reports `meta.n_ctx`, which is already one request's share. */
interface ModelEntry {
  id: unknown
  owned_by?: unknown
  /** The base model of an adapter. */
  parent?: unknown
  max_model_len?: unknown
  context_length?: unknown
  meta?: { n_ctx?: unknown } | null
}

/** @throws if the response is not in OpenAI's format */
export async function modelsIn(response: IncomingMessage): Promise<ModelList & { llamaCpp: LlamaCpp | undefined }> {
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) {
    text += String(chunk)
    if (text.length > MAX_CHARS) break
  }
  const { data } = JSON.parse(text) as { data: ModelEntry[] }
  const entries = new Map(data.map((entry) => [entry.id, entry]))
  const models = [...entries.keys()].filter((id) => typeof id === 'string').slice(0, MAX_MODELS)
  const lengths = models.flatMap((id) => {
    const entry = entries.get(id)
    const length = lengthIn(entry) ?? lengthIn(entries.get(entry?.parent))
    return length === undefined ? [] : [[id, length] as const]
  })
  const llamaCpp = data[0]?.owned_by === 'llamacpp' ? { contextLength: lengthIn(data[0]) ?? Infinity } : undefined
  return { models, contextLengths: Object.fromEntries(lengths), llamaCpp }
}

function lengthIn(entry: ModelEntry | undefined): number | undefined {
  const length = entry?.max_model_len ?? entry?.context_length ?? entry?.meta?.n_ctx
  return typeof length === 'number' && Number.isSafeInteger(length) && length > 0 ? length : undefined
}
