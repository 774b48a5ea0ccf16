/** Loads a LoRA adapter into a running inference engine. */
import type { IncomingMessage } from 'node:http'
import { TuningEngine } from '../serving/setup.ts'
import type { ReplicaRequest } from '../base/replicas/connections.ts'

const LOAD_TIMEOUT_MS = 300_000
/**
 * Whether the engine lacks the endpoint, or was started with runtime adapter loading disabled. vLLM also returns 404 if
 * it has the endpoint but cannot read the adapter; the body is then an OpenAI-style error.
 */
const isUnsupported = (status: number, responseText: string): boolean =>
  [404, 405, 501].includes(status) && !/^\{"error":.*\blora\b/is.test(responseText)
const MAX_REASON_CHARS = 300

export type AdapterLoadResult =
  | 'loaded'
  /** The engine must be restarted with the adapter. */
  | 'unable'
  | { refused: string }

/**
 * SGLang parses a model name as `BASE:ADAPTER`, and looks only at the part after the first colon. So it resolves
 * `ft:chat:x:id` if the adapter is registered as `chat:x:id`.
 */
const ENGINES = {
  [TuningEngine.vllm]: { path: '/v1/load_lora_adapter', nameOf: (model: string) => model },
  [TuningEngine.sglang]: { path: '/load_lora_adapter', nameOf: (model: string) => model.replace(/^ft:/, '') }
}

/**
 * @param path the adapter's directory, as the engine sees it
 * @throws if the replica does not respond
 */
export async function loadAdapter(
  sendRequest: (request: ReplicaRequest) => Promise<IncomingMessage>,
  engine: TuningEngine,
  model: string,
  path: string,
  cancelSignal: AbortSignal
): Promise<AdapterLoadResult> {
  if (engine === TuningEngine.restart) return 'unable'
  const { path: endpoint, nameOf } = ENGINES[engine]
  const body = Buffer.from(JSON.stringify({ lora_name: nameOf(model), lora_path: path }))
  const headers = { host: 'localhost', 'content-type': 'application/json' }
  const signal = AbortSignal.any([cancelSignal, AbortSignal.timeout(LOAD_TIMEOUT_MS)])
  const response = await sendRequest({ method: 'POST', path: endpoint, headers, body, signal })
  let responseText = ''
  for await (const chunk of response as AsyncIterable<Buffer>) {
    responseText = (responseText + chunk.toString()).slice(0, MAX_REASON_CHARS)
    if (responseText.length === MAX_REASON_CHARS) break
  }
  const status = response.statusCode ?? 500
  // After a restart of this node, the engine may already have the adapter.
  if (status < 300 || /already/i.test(responseText)) return 'loaded'
  return isUnsupported(status, responseText) ? 'unable' : { refused: `status ${status}: ${responseText}` }
}
