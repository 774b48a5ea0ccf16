/** Parses the response to `GET /v1/models`. It comes from someone else's machine, so its size is limited. */
import type { IncomingMessage } from 'node:http'

const MAX_CHARS = 1_000_000
const MAX_MODELS = 1_000

/** @throws if the response is not in OpenAI's format */
export async function modelsIn(response: IncomingMessage): Promise<string[]> {
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) {
    text += String(chunk)
    if (text.length > MAX_CHARS) break
  }
  const { data } = JSON.parse(text) as { data: Array<{ id: unknown }> }
  const ids = data.flatMap(({ id }) => (typeof id === 'string' ? [id] : []))
  return [...new Set(ids)].slice(0, MAX_MODELS)
}
