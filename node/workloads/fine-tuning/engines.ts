/** How a running engine is told to load an adapter. */
import type { IncomingMessage } from 'node:http'
import { TuningEngine } from '../serving/setup.ts'
import type { Asked } from '../base/replicas/connections.ts'

const LOAD_TIMEOUT_MS = 300_000
/**
 * An engine without such a path, or one that was started without leave to change its adapters. vLLM also answers 404 if it
 * has the path and cannot read the adapter; then it says so as an error of OpenAI's API.
 */
const isUnable = (status: number, said: string): boolean =>
  [404, 405, 501].includes(status) && !/^\{"error":.*\blora\b/is.test(said)
const MAX_REASON = 300

export type Loading =
  | 'loaded'
  /** It has to start with the adapter. */
  | 'unable'
  | { refused: string }

/**
 * SGLang takes `BASE:ADAPTER` for a model and looks only at what stands behind the first colon. So it finds `ft:chat:x:id` if the
 * adapter is called `chat:x:id` there.
 */
const ENGINES = {
  [TuningEngine.vllm]: { path: '/v1/load_lora_adapter', nameOf: (model: string) => model },
  [TuningEngine.sglang]: { path: '/load_lora_adapter', nameOf: (model: string) => model.replace(/^ft:/, '') }
}

/**
 * @param path the folder of the adapter, as the engine sees it
 * @throws if the replica does not answer
 */
export async function loadAdapter(
  ask: (asked: Asked) => Promise<IncomingMessage>,
  engine: TuningEngine,
  model: string,
  path: string,
  left: AbortSignal
): Promise<Loading> {
  if (engine === TuningEngine.restart) return 'unable'
  const { path: at, nameOf } = ENGINES[engine]
  const body = Buffer.from(JSON.stringify({ lora_name: nameOf(model), lora_path: path }))
  const headers = { host: 'localhost', 'content-type': 'application/json' }
  const signal = AbortSignal.any([left, AbortSignal.timeout(LOAD_TIMEOUT_MS)])
  const answer = await ask({ method: 'POST', path: at, headers, body, signal })
  let said = ''
  for await (const piece of answer as AsyncIterable<Buffer>) {
    said = (said + piece.toString()).slice(0, MAX_REASON)
    if (said.length === MAX_REASON) break
  }
  const status = answer.statusCode ?? 500
  // After a restart of this node, the engine has it already.
  if (status < 300 || /already/i.test(said)) return 'loaded'
  return isUnable(status, said) ? 'unable' : { refused: `status ${status}: ${said}` }
}
