/** Turns a row of any known layout into an example of the training program, and refuses what that program cannot learn. */
import { someNames } from '../../../core/text/some-names.ts'
import type { Columns } from './columns.ts'
import { isLearned, jsonIn, listIn, messagesOf, refuseMedia, toolsOf } from './conversation.ts'
import { ExamplesError } from './errors.ts'
import { digitsOf, type Fields, isEmpty, isObject } from './exact-json.ts'

export type Example = Conversation | { prompt: string; completion: string } | { text: string }
interface Conversation {
  messages: Fields[]
  tools?: Fields[]
  functions?: unknown[]
  chat_template_kwargs?: Fields
}

interface Layout {
  name: string
  /** The columns by which it is recognized. */
  needs: string[]
  /** @param hasCells see `Row` */
  read: (columns: Columns, hasCells: boolean) => Example
}

/** The first that fits is used: datasets often have a `prompt` or a rendered `text` beside their real columns. */
const LAYOUTS: Layout[] = [
  { name: 'OpenAI messages', needs: ['messages'], read: (columns) => fromTurns(columns, 'messages') },
  { name: 'ShareGPT', needs: ['conversations'], read: (columns) => fromTurns(columns, 'conversations') },
  { name: 'prompt and completion', needs: ['prompt', 'completion'], read: fromCompletion },
  { name: 'Alpaca', needs: ['instruction', 'output'], read: fromAlpaca },
  { name: 'plain text', needs: ['text'], read: fromText }
]
/** All that `--columns` can name. */
export const COLUMN_NAMES = [...LAYOUTS.flatMap(({ needs }) => needs), 'input', 'history', 'system', 'tools']

const MAX_NAMES = 12
const OWN_METHOD = 'see docs/guides/fine-tuning/dpo-and-grpo.md'
/** Spreadsheets translate the word. */
const FALSE = /^(false|falsch|faux|falso|onwaar)$/i

/** @throws ExamplesError */
export function exampleOf(columns: Columns, hasCells: boolean): { example: Example; layout: string } {
  refuseOtherMethods(columns)
  refuseMedia(columns.entries(), 'has')
  const has = (name: string): boolean =>
    name === 'messages' || name === 'conversations' ? !isEmpty(columns.peek(name)) : columns.peek(name) !== undefined
  const named = LAYOUTS.filter(({ needs }) => needs.some((name) => columns.mapped.includes(name)))
  const layout = (named.length > 0 ? named : LAYOUTS).find(({ needs }) => needs.every(has))
  if (layout !== undefined) return { example: layout.read(columns, hasCells), layout: layout.name }
  const found = someNames(columns.names, MAX_NAMES) || 'none'
  throw new ExamplesError(
    `has no known layout; its columns are: ${found}`,
    `${hasCells ? 'the first row must name the columns, and ' : ''}an example needs a value for ${LAYOUTS.map(({ needs }) => needs.map((name) => `"${name}"`).join(' and ')).join(', or ')}`,
    'name your columns like --columns instruction=question,output=answer'
  )
}

function refuseOtherMethods(columns: Columns): void {
  const has = (name: string): boolean => !isEmpty(columns.peek(name))
  if (has('preferred_output') || (has('chosen') && has('rejected')))
    throw new ExamplesError(
      `is a preference pair (${has('chosen') ? '"chosen" and "rejected"' : '"preferred_output"'}), which supervised fine-tuning cannot learn`,
      `to train with DPO, ${OWN_METHOD}`,
      has('chosen')
        ? 'to learn only the chosen answers, add --columns output=chosen,instruction=prompt or --columns messages=chosen'
        : ''
    )
  for (const name of ['label', 'kto_tag']) {
    const label = columns.peek(name)
    if (label === false || (typeof label === 'string' && FALSE.test(label.trim())))
      throw new ExamplesError(
        `has "${name}": false, but its answer would be learned as a good one`,
        `remove such examples, or that column if it means something else; to learn from bad answers too, ${OWN_METHOD}`
      )
  }
}

function fromTurns(columns: Columns, name: string): Conversation {
  return conversation(columns, messagesOf(columns.read(name), name))
}

/** With lists of messages, as TRL has them, only the completion is learned. */
function fromCompletion(columns: Columns, hasCells: boolean): Example {
  const turnsIn = (name: string): Fields[] | undefined => {
    const value = columns.read(name)
    const isList = hasCells ? /^\s*\[\s*\{.*["'](role|from)["']\s*:/s.test(String(value)) : Array.isArray(value)
    return isList ? messagesOf(value, name) : undefined
  }
  const prompt = turnsIn('prompt')
  const completion = turnsIn('completion')
  if (prompt === undefined && completion === undefined)
    return { prompt: textIn(columns, 'prompt'), completion: textIn(columns, 'completion') }
  if (completion !== undefined && completion[0]?.['role'] !== 'assistant')
    throw new ExamplesError(
      'has a "completion" that does not start with the assistant',
      'put the earlier messages into "prompt"',
      'if it is the whole conversation, use --columns messages=COLUMN'
    )
  const asked = prompt ?? [{ role: 'user', content: textIn(columns, 'prompt') }]
  return conversation(columns, [
    ...asked.map((message) => (message['role'] === 'assistant' ? { ...message, weight: 0 } : message)),
    ...(completion ?? [{ role: 'assistant', content: textIn(columns, 'completion') }])
  ])
}

function fromAlpaca(columns: Columns): Conversation {
  const history = listIn(columns.read('history'), 'history')
  const isPair = (pair: unknown): pair is [string, string] =>
    Array.isArray(pair) && pair.length === 2 && pair.every((text) => typeof text === 'string')
  if (!history.every(isPair))
    throw new ExamplesError(
      'has an invalid "history"',
      'write it like [["question", "answer"], ["question", "answer"]]'
    )
  const question = [textIn(columns, 'instruction'), textIn(columns, 'input')].filter((text) => text !== '').join('\n')
  const messages = [...history, [question, textIn(columns, 'output')]].flatMap(([user, assistant]) => [
    { role: 'user', content: user },
    { role: 'assistant', content: assistant }
  ])
  return conversation(columns, messages)
}

function fromText(columns: Columns): Example {
  return { text: textIn(columns, 'text') }
}

/** Adds the columns that any conversation may have beside its messages. */
function conversation(columns: Columns, messages: Fields[]): Conversation {
  if (!messages.some(isLearned))
    throw new ExamplesError('has no message with the role "assistant" to learn', 'add an answer, or remove the example')
  const tools = toolsOf(columns.read('tools'))
  const functions = listIn(columns.read('functions'), 'functions')
  const given = columns.read('chat_template_kwargs')
  const options = isEmpty(given) ? undefined : jsonIn(given)
  if (!isEmpty(given) && !isObject(options))
    throw new ExamplesError('has "chat_template_kwargs" that is not a JSON object')
  return {
    messages: withSystem(messages, textIn(columns, 'system')),
    ...(tools.length > 0 && { tools }),
    ...(functions.length > 0 && { functions }),
    ...(isObject(options) && { chat_template_kwargs: options })
  }
}

function withSystem(messages: Fields[], system: string): Fields[] {
  const [first] = messages
  if (system === '') return messages
  if (first?.['role'] !== 'system' && first?.['role'] !== 'developer')
    return [{ role: 'system', content: system }, ...messages]
  if (first['content'] === system) return messages
  throw new ExamplesError('has a "system" that differs from its first message', 'keep one of the two system prompts')
}

/** A number counts as its digits, as it does in a CSV file. */
function textIn(columns: Columns, name: string): string {
  const value = columns.read(name) ?? ''
  const text = typeof value === 'string' ? value : digitsOf(value)
  if (text === undefined) throw new ExamplesError(`has "${name}" that is not a string`, 'write it as text')
  return text
}
