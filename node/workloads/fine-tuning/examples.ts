/** Checks the lines of a training file before any provider is paid for reading them. */
import { readFile } from 'node:fs/promises'
import { setImmediate } from 'node:timers/promises'
import { wideEncodingOf } from '../../core/disk/text-file.ts'
import { RefusedError } from '../base/api-errors.ts'
import type { Check } from '../client-files/upload.ts'

const ROLES = ['system', 'developer', 'user', 'assistant', 'tool', 'function']
const NEWLINE = 10
/** Other requests are answered between so many bytes. */
const BYTES_AT_ONCE = 1 << 20
const MAX_QUOTED = 60

/** Looks into uploads that are meant for fine-tuning. */
export const checkUpload: Check = async (path, { filename, purpose }) => {
  const checked = purpose === 'fine-tune' ? await checkExamples(await readFile(path)) : 0
  if (typeof checked === 'string') throw new RefusedError(400, 'invalid_file', `${filename}: ${checked}`, 'file')
}

/** A line that has passed the checks of the format. */
export interface Example {
  messages?: Message[]
  prompt?: string
  completion?: string
}

/** Returns a further fault of an example. */
type Rule = (example: Example) => string | undefined

/** In bytes. */
export function longestLine(bytes: Uint8Array): number {
  let longest = 0
  for (let start = 0; start < bytes.length; ) {
    const next = bytes.indexOf(NEWLINE, start) + 1 || bytes.length
    longest = Math.max(longest, next - start)
    start = next
  }
  return longest
}

/** Resolves with the number of examples, or with what is wrong and in which line. */
export async function checkExamples(bytes: Uint8Array, rule: Rule = () => undefined): Promise<number | string> {
  // The training program gets the file as it is, and may be the user's own.
  const encoding = wideEncodingOf(bytes)
  if (encoding !== undefined) return `this is ${encoding}; save it as UTF-8`
  const decoder = new TextDecoder('utf-8', { fatal: true })
  let examples = 0
  let pausedAt = 0
  for (let start = 0, line = 1; start < bytes.length; line++) {
    const newline = bytes.indexOf(NEWLINE, start)
    const end = newline === -1 ? bytes.length : newline
    const wrong = faultOf(bytes.subarray(start, end), decoder, rule)
    if (typeof wrong === 'string') return `line ${line} ${wrong}`
    if (wrong) examples += 1
    start = end + 1
    if (start - pausedAt < BYTES_AT_ONCE) continue
    pausedAt = start
    await setImmediate()
  }
  return examples === 0 ? 'the file has no examples: it needs one JSON object per line' : examples
}

/** Returns what is wrong, or whether there is an example in the line. */
function faultOf(bytes: Uint8Array, decoder: TextDecoder, rule: Rule): string | boolean {
  let text: string
  try {
    text = decoder.decode(bytes).trim()
  } catch {
    return 'is not UTF-8 text'
  }
  if (text === '') return false
  let example: unknown
  try {
    example = JSON.parse(text)
  } catch {
    return `is not valid JSON: ${quoted(text)}`
  }
  if (!isObject(example)) return `is not a JSON object: ${quoted(text)}`
  const { messages, prompt, completion } = example
  if (messages === undefined && typeof prompt === 'string' && typeof completion === 'string')
    return rule(example) ?? true
  if (!Array.isArray(messages) || messages.length === 0)
    return 'needs "messages", a list like [{"role": "user", "content": "…"}, {"role": "assistant", "content": "…"}]'
  for (const [at, message] of messages.entries()) {
    const fault = messageFault(message)
    if (fault !== undefined) return `has an invalid message ${at + 1}: ${fault}`
  }
  const isLearned = messages.some((message: Message) => message.role === 'assistant' && message.weight !== 0)
  if (isLearned) return rule(example) ?? true
  return 'has no message with the role "assistant", so there is nothing to learn from it'
}

interface Message {
  role?: unknown
  content?: unknown
  weight?: unknown
  tool_calls?: unknown
}

function messageFault(message: unknown): string | undefined {
  if (!isObject(message)) return 'it is not a JSON object'
  const { role, content } = message
  if (typeof role !== 'string' || !ROLES.includes(role))
    return `its role is ${quoted(JSON.stringify(role) ?? 'missing')}; use one of ${ROLES.join(', ')}`
  if (typeof content === 'string') return undefined
  if (role === 'assistant' && (message['tool_calls'] !== undefined || message['function_call'] !== undefined))
    return undefined
  const isText = (part: unknown): boolean => isObject(part) && typeof part['text'] === 'string'
  return Array.isArray(content) && content.every(isText) ? undefined : 'its "content" is not a string'
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function quoted(text: string): string {
  return text.length > MAX_QUOTED ? `${text.slice(0, MAX_QUOTED)}…` : text
}
