/**
 * Validates conversations, and converts ShareGPT's format to OpenAI's. A value that needs no change is returned as the
 * same object.
 */
import { ExamplesError, excerpt, ignoreHint, withErrorPrefix } from './errors.ts'
import { digitsOf, type Fields, isEmpty, isObject, parseExact, stringifyExact } from './exact-json.ts'
import { mapItems, withoutNullArguments, withoutNullKeys } from './tool-nulls.ts'

const ROLES = ['system', 'developer', 'user', 'assistant', 'tool', 'function']
const SHAREGPT_ROLES = new Map([
  ['human', 'user'],
  ['gpt', 'assistant'],
  ['chatgpt', 'assistant'],
  ['model', 'assistant'],
  ['observation', 'tool'],
  ['function_response', 'tool']
])
/** The message keys that the training program or a chat template reads. */
export const MESSAGE_KEYS = new Set(
  'role content name weight tool_calls function_call tool_call_id id type reasoning_content reasoning thinking'.split(
    ' '
  )
)
/** The flags with which Axolotl, ms-swift and torchtune express a weight of 0. LLaMA-Factory uses `loss_weight`. */
const ZERO_WEIGHT_FLAGS = Object.entries({ train: false, training: false, loss: false, masked: true })
const MEDIA_KEY = /^(image|audio|video)(s|_url|_path)?$/
const CALL_FORMAT_HINT = 'a call is like {"name": "get_weather", "arguments": {"city": "Paris"}}'

/**
 * Validates and normalizes a list of messages.
 * @param key the list's column name in the file
 * @param tools the example's tools
 * @throws ExamplesError
 */
export function messagesOf(value: unknown, key: string, tools: readonly unknown[]): Fields[] {
  const list = listIn(value, key)
  const messages = list.map((turn, index) => {
    try {
      if (!isObject(turn)) throw new ExamplesError('it is not a JSON object')
      const message = isEmpty(turn['role']) && !isEmpty(turn['from']) ? fromShareGpt(turn) : turn
      // Arrow tables give every object in a column the same keys, and fill the missing ones with null. JSON that is
      // stored in a string is not affected.
      const hasNoPaddedNulls = typeof value === 'string' || message !== turn
      return checkedMessage(
        withArguments(withNormalizedRole(message), (args, name) => {
          if (args === '') return {}
          // Some of OpenAI's sample files have JSON that was encoded twice.
          if (typeof args === 'string' && args.startsWith('"')) return jsonIn(args) ?? args
          return hasNoPaddedNulls ? args : withoutNullArguments(args, name, tools)
        })
      )
    } catch (error) {
      throw withErrorPrefix(`has an invalid message ${index + 1}: `, error)
    }
  })
  return sameIfUnchanged(list, messages)
}

/**
 * Wraps bare function schemas, as ShareGPT has them, in the tool format that inference requests use.
 * @throws ExamplesError
 */
export function toolsOf(value: unknown): Fields[] {
  const list = schemasIn(value, 'tools')
  const tools = list.map((tool, index) => {
    const definition = isObject(tool) ? (tool['function'] ?? tool) : undefined
    if (!isObject(tool) || !isObject(definition) || isEmpty(definition['name']))
      throw new ExamplesError(
        `has an invalid tool ${index + 1}: it has no name`,
        'a tool is like {"type": "function", "function": {"name": "get_weather", "parameters": {…}}}',
        ignoreHint('tools')
      )
    if (definition !== tool) return tool
    const { type: _, ...schema } = tool
    return { type: 'function', function: schema }
  })
  return sameIfUnchanged(list, tools)
}

/** @throws ExamplesError */
export function schemasIn(value: unknown, key: string): unknown[] {
  return withoutNullKeys(listIn(value, key)) as unknown[]
}

/** Reads a list, which tables store as a JSON string. @throws ExamplesError */
export function listIn(value: unknown, key: string): unknown[] {
  if (isEmpty(value)) return []
  const list = jsonIn(value)
  if (list === null) return []
  if (Array.isArray(list)) return list
  throw new ExamplesError(
    `has "${key}" that is not a JSON list: ${jsonExcerpt(value)}`,
    'write a list; in a cell, write it as JSON with double quotes, as json.dumps does',
    ignoreHint(key)
  )
}

export function jsonIn(value: unknown): unknown {
  return typeof value === 'string' ? parseExact(value) : value
}

export function isTrainedOn({ role, weight }: Fields): boolean {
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

/** Applies `change` to the arguments of each tool call in a message. */
function withArguments(message: Fields, change: (args: unknown, name: unknown) => unknown): Fields {
  const mapCall = (call: unknown): unknown =>
    mapItems(call, (item, key) => {
      if (key === 'arguments') return change(item, (call as Fields)['name'])
      return key === 'function' ? mapCall(item) : item
    })
  return mapItems(message, (item, key) => {
    if (key === 'tool_calls') return mapItems(item, mapCall)
    return key === 'function_call' ? mapCall(item) : item
  }) as Fields
}

function fromShareGpt({ from, value, role: _role, content: _content, ...rest }: Fields): Fields {
  const speaker = String(from).trim().toLowerCase()
  if (speaker !== 'function_call') return { role: SHAREGPT_ROLES.get(speaker) ?? speaker, content: value, ...rest }
  const calls = [jsonIn(value)].flat()
  if (!calls.every(isObject))
    throw new ExamplesError(`its function call is not a JSON object: ${jsonExcerpt(value)}`, CALL_FORMAT_HINT)
  return { role: 'assistant', ...rest, tool_calls: calls.map((call) => ({ type: 'function', function: call })) }
}

function withNormalizedRole(message: Fields): Fields {
  const { role } = message
  const normalized = typeof role === 'string' ? role.trim().toLowerCase() : role
  return normalized === role ? message : { ...message, role: normalized }
}

function checkedMessage(message: Fields): Fields {
  const { role, content, weight, refusal, tool_calls: calls, function_call: call } = message
  if (typeof role !== 'string' || !ROLES.includes(role))
    throw new ExamplesError(
      `its role is ${isEmpty(role) ? 'missing' : jsonExcerpt(role)}; use one of ${ROLES.join(', ')}`
    )
  const media = mediaKeyIn(Object.entries(message))
  if (media !== undefined) throw mediaError(`it has "${media}"`)
  if (role === 'assistant' && ![0, 1].includes(weightOf(weight)))
    throw new ExamplesError(`its weight is ${jsonExcerpt(weight)}; use 0 to skip an answer, or 1 to learn it`)
  if (role !== 'assistant' && hasCalls(message)) throw new ExamplesError('only the assistant can call tools')
  if (!isEmpty(calls) && !Array.isArray(calls))
    throw new ExamplesError('its "tool_calls" is not a list', CALL_FORMAT_HINT)
  for (const toolCall of [calls, call].flat()) if (!isEmpty(toolCall)) checkCall(toolCall)
  if (isEmpty(content) && typeof refusal === 'string' && refusal !== '')
    return { ...message, content: refusal, refusal: undefined }
  if (Array.isArray(content)) for (const part of content) checkPart(part)
  else if (typeof content !== 'string' && !isEmpty(content))
    throw new ExamplesError('its "content" is not a string', 'write it as text, or as JSON in a string')
  return role === 'assistant' ? withWeight(message) : message
}

function withWeight(message: Fields): Fields {
  const flag = ZERO_WEIGHT_FLAGS.find(([name, value]) => message[name] === value)?.[0]
  const key = weightOf(message['loss_weight']) === 0 ? 'loss_weight' : flag
  return key === undefined ? message : { ...message, [key]: undefined, weight: 0 }
}

function checkPart(part: unknown): void {
  const { type, text } = isObject(part) ? part : ({} as Fields)
  if (typeof type === 'string' && /image|audio|video|file/.test(type)) throw mediaError(`it has a part "${type}"`)
  if (typeof text !== 'string')
    throw new ExamplesError(
      `a part of its "content" has no "text": ${jsonExcerpt(part)}`,
      'write the content as a string'
    )
}

function checkCall(call: unknown): void {
  const calledFunction = isObject(call) ? (call['function'] ?? call) : undefined
  if (!isObject(calledFunction) || typeof calledFunction['name'] !== 'string' || calledFunction['name'] === '')
    throw new ExamplesError('its tool call has no name', CALL_FORMAT_HINT)
  const { name, arguments: args } = calledFunction
  // Parquet cannot store an empty object, so absent arguments mean none.
  if (!isObject(jsonIn(args ?? {})))
    throw new ExamplesError(
      `the "arguments" of ${excerpt(name)} are not a JSON object: ${jsonExcerpt(args)}`,
      `${CALL_FORMAT_HINT}; write {} for no arguments`
    )
}

function weightOf(weight: unknown): number {
  if (weight === undefined || weight === null) return 1
  return Number(typeof weight === 'boolean' ? weight : digitsOf(weight))
}

function jsonExcerpt(value: unknown): string {
  return excerpt(stringifyExact(value ?? null))
}

function sameIfUnchanged(before: unknown[], after: Fields[]): Fields[] {
  return after.every((item, index) => item === before[index]) ? (before as Fields[]) : after
}
