/** Checks conversations, and turns ShareGPT's into OpenAI's format. What needs no change is returned as the same object. */
import { ExamplesError, excerpt, ignoreHint, prefixed } from './errors.ts'
import { digitsOf, type Fields, isEmpty, isObject, parseExact, stringifyExact } from './exact-json.ts'
import { rebuilt, withoutNullArguments, withoutNullKeys } from './tool-nulls.ts'

const ROLES = ['system', 'developer', 'user', 'assistant', 'tool', 'function']
const SHAREGPT_ROLES = new Map([
  ['human', 'user'],
  ['gpt', 'assistant'],
  ['chatgpt', 'assistant'],
  ['model', 'assistant'],
  ['observation', 'tool'],
  ['function_response', 'tool']
])
/** What the training program or a chat template reads of a message. */
export const MESSAGE_KEYS = new Set(
  'role content name weight tool_calls function_call tool_call_id id type reasoning_content reasoning thinking'.split(
    ' '
  )
)
/** How Axolotl, ms-swift and torchtune spell a weight of 0. LLaMA-Factory has `loss_weight`. */
const UNLEARNED = Object.entries({ train: false, training: false, loss: false, masked: true })
const MEDIA_KEY = /^(image|audio|video)(s|_url|_path)?$/
const CALL = 'a call is like {"name": "get_weather", "arguments": {"city": "Paris"}}'

/** @param key how the file calls the list @param tools those of the example @throws ExamplesError */
export function messagesOf(value: unknown, key: string, tools: readonly unknown[]): Fields[] {
  const list = listIn(value, key)
  const messages = list.map((turn, at) => {
    try {
      if (!isObject(turn)) throw new ExamplesError('it is not a JSON object')
      const message = isEmpty(turn['role']) && !isEmpty(turn['from']) ? fromShareGpt(turn) : turn
      // Arrow adds no nulls to JSON in a string.
      const isExact = typeof value === 'string' || message !== turn
      return checkedMessage(
        withArguments(withPlainRole(message), (given, name) => {
          if (given === '') return {}
          // Some of OpenAI's sample files have JSON that was encoded twice.
          if (typeof given === 'string' && given.startsWith('"')) return jsonIn(given) ?? given
          return isExact ? given : withoutNullArguments(given, name, tools)
        })
      )
    } catch (error) {
      throw prefixed(`has an invalid message ${at + 1}: `, error)
    }
  })
  return sameIfUnchanged(list, messages)
}

/** Wraps bare function schemas, as ShareGPT has them, because requests to a model have them wrapped. @throws ExamplesError */
export function toolsOf(value: unknown): Fields[] {
  const list = schemasIn(value, 'tools')
  const tools = list.map((tool, at) => {
    const described = isObject(tool) ? (tool['function'] ?? tool) : undefined
    if (!isObject(tool) || !isObject(described) || isEmpty(described['name']))
      throw new ExamplesError(
        `has an invalid tool ${at + 1}: it has no name`,
        'a tool is like {"type": "function", "function": {"name": "get_weather", "parameters": {…}}}',
        ignoreHint('tools')
      )
    if (described !== tool) return tool
    const { type: _, ...schema } = tool
    return { type: 'function', function: schema }
  })
  return sameIfUnchanged(list, tools)
}

/** @throws ExamplesError */
export function schemasIn(value: unknown, key: string): unknown[] {
  return withoutNullKeys(listIn(value, key)) as unknown[]
}

/** A list, which tables store as JSON in a string. @throws ExamplesError */
export function listIn(value: unknown, key: string): unknown[] {
  if (isEmpty(value)) return []
  const list = jsonIn(value)
  if (list === null) return []
  if (Array.isArray(list)) return list
  throw new ExamplesError(
    `has "${key}" that is not a JSON list: ${shown(value)}`,
    'write a list; in a cell, write it as JSON with double quotes, as json.dumps does',
    ignoreHint(key)
  )
}

export function jsonIn(value: unknown): unknown {
  return typeof value === 'string' ? parseExact(value) : value
}

export function isLearned({ role, weight }: Fields): boolean {
  return role === 'assistant' && weightOf(weight) !== 0
}

export function isNullMessage(message: Fields): boolean {
  return (message['content'] ?? null) === null && !hasCalls(message)
}

export function hasCalls(message: Fields): boolean {
  return !isEmpty(message['tool_calls']) || !isEmpty(message['function_call'])
}

/** The key of the first entry that has an image, audio or video. */
export function mediaKeyIn(entries: Array<[string, unknown]>): string | undefined {
  return entries.find(([key, value]) => MEDIA_KEY.test(key) && !isEmpty(value) && value !== '[]')?.[0]
}

export function mediaError(found: string, columnsHint = ''): ExamplesError {
  return new ExamplesError(
    `${found}, but only text is trained`,
    'remove the images, audio or video, or train with your own script and `swarm run`',
    columnsHint
  )
}

/** Changes the arguments of each call in a message. */
function withArguments(message: Fields, change: (given: unknown, name: unknown) => unknown): Fields {
  const inCall = (call: unknown): unknown =>
    rebuilt(call, (item, key) => {
      if (key === 'arguments') return change(item, (call as Fields)['name'])
      return key === 'function' ? inCall(item) : item
    })
  return rebuilt(message, (item, key) => {
    if (key === 'tool_calls') return rebuilt(item, inCall)
    return key === 'function_call' ? inCall(item) : item
  }) as Fields
}

function fromShareGpt({ from, value, role: _role, content: _content, ...rest }: Fields): Fields {
  const speaker = String(from).trim().toLowerCase()
  if (speaker !== 'function_call') return { role: SHAREGPT_ROLES.get(speaker) ?? speaker, content: value, ...rest }
  const calls = [jsonIn(value)].flat()
  if (!calls.every(isObject)) throw new ExamplesError(`its function call is not a JSON object: ${shown(value)}`, CALL)
  return { role: 'assistant', ...rest, tool_calls: calls.map((call) => ({ type: 'function', function: call })) }
}

function withPlainRole(message: Fields): Fields {
  const { role } = message
  const plain = typeof role === 'string' ? role.trim().toLowerCase() : role
  return plain === role ? message : { ...message, role: plain }
}

function checkedMessage(message: Fields): Fields {
  const { role, content, weight, refusal, tool_calls: calls, function_call: call } = message
  if (typeof role !== 'string' || !ROLES.includes(role))
    throw new ExamplesError(`its role is ${isEmpty(role) ? 'missing' : shown(role)}; use one of ${ROLES.join(', ')}`)
  const media = mediaKeyIn(Object.entries(message))
  if (media !== undefined) throw mediaError(`it has "${media}"`)
  if (role === 'assistant' && ![0, 1].includes(weightOf(weight)))
    throw new ExamplesError(`its weight is ${shown(weight)}; use 0 to skip an answer, or 1 to learn it`)
  if (role !== 'assistant' && hasCalls(message)) throw new ExamplesError('only the assistant can call tools')
  if (!isEmpty(calls) && !Array.isArray(calls)) throw new ExamplesError('its "tool_calls" is not a list', CALL)
  for (const each of [calls, call].flat()) if (!isEmpty(each)) checkCall(each)
  if (isEmpty(content) && typeof refusal === 'string' && refusal !== '')
    return { ...message, content: refusal, refusal: undefined }
  if (Array.isArray(content)) for (const part of content) checkPart(part)
  else if (typeof content !== 'string' && !isEmpty(content))
    throw new ExamplesError('its "content" is not a string', 'write it as text, or as JSON in a string')
  return role === 'assistant' ? withWeight(message) : message
}

function withWeight(message: Fields): Fields {
  const flag = UNLEARNED.find(([name, value]) => message[name] === value)?.[0]
  const key = weightOf(message['loss_weight']) === 0 ? 'loss_weight' : flag
  return key === undefined ? message : { ...message, [key]: undefined, weight: 0 }
}

function checkPart(part: unknown): void {
  const { type, text } = isObject(part) ? part : ({} as Fields)
  if (typeof type === 'string' && /image|audio|video|file/.test(type)) throw mediaError(`it has a part "${type}"`)
  if (typeof text !== 'string')
    throw new ExamplesError(`a part of its "content" has no "text": ${shown(part)}`, 'write the content as a string')
}

function checkCall(call: unknown): void {
  const called = isObject(call) ? (call['function'] ?? call) : undefined
  if (!isObject(called) || typeof called['name'] !== 'string' || called['name'] === '')
    throw new ExamplesError('its tool call has no name', CALL)
  const { name, arguments: given } = called
  // Parquet cannot store an empty object, so absent arguments mean none.
  if (!isObject(jsonIn(given ?? {})))
    throw new ExamplesError(
      `the "arguments" of ${excerpt(name)} are not a JSON object: ${shown(given)}`,
      `${CALL}; write {} for no arguments`
    )
}

function weightOf(weight: unknown): number {
  if (weight === undefined || weight === null) return 1
  return Number(typeof weight === 'boolean' ? weight : digitsOf(weight))
}

function shown(value: unknown): string {
  return excerpt(stringifyExact(value ?? null))
}

function sameIfUnchanged(before: unknown[], after: Fields[]): Fields[] {
  return after.every((item, at) => item === before[at]) ? (before as Fields[]) : after
}
