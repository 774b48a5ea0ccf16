/** Turns a row of any known layout into an example of the training program, and refuses what that program cannot learn. */
import { someNames } from '../../../core/text/some-names.ts'
import type { Columns } from './columns.ts'
import {
  isLearned,
  isNullMessage,
  jsonIn,
  listIn,
  mediaError,
  mediaKeyIn,
  messagesOf,
  schemasIn,
  toolsOf
} from './conversation.ts'
import { ExamplesError, ignoreHint } from './errors.ts'
import { digitsOf, type Fields, isEmpty, isObject, keyText } from './exact-json.ts'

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
  /** Undefined if the row has nothing to learn. */
  read: (columns: Columns) => Example | undefined
}

/** The first that fits is used: datasets often have a `prompt` beside their real columns. */
const LAYOUTS: Layout[] = [
  { name: 'OpenAI messages', needs: ['messages'], read: (columns) => fromTurns(columns, 'messages') },
  { name: 'ShareGPT', needs: ['conversations'], read: (columns) => fromTurns(columns, 'conversations') },
  { name: 'prompt and completion', needs: ['prompt', 'completion'], read: fromCompletion },
  { name: 'Alpaca', needs: ['instruction', 'output'], read: fromAlpaca },
  { name: 'plain text', needs: ['text'], read: fromText }
]
/** All that `--columns` can name. */
export const COLUMN_NAMES = [...LAYOUTS.flatMap(({ needs }) => needs), 'input', 'history', 'system', 'tools']

export const NAME_COLUMNS = 'name your columns like --columns instruction=question,output=answer'

const MAX_NAMES = 12
const OWN_METHOD = 'see docs/guides/fine-tuning/dpo-and-grpo.md'
/** Spreadsheets translate the word. */
const FALSE = /^(false|falsch|faux|falso|onwaar)$/i

/** Undefined if the row has nothing to learn. @param hasCells see `Row` @throws ExamplesError */
export function exampleOf(columns: Columns, hasCells: boolean): { example: Example; layout: string } | undefined {
  refuseWholeTable(columns)
  refusePreferences(columns)
  const media = mediaKeyIn(columns.entries())
  if (media !== undefined) throw mediaError(`has "${media}"`, ignoreHint(media))
  const fitting = candidatesFor(columns).filter(({ needs }) => needs.every((name) => columns.has(name)))
  if (fitting.length === 0) throw unknownLayout(columns, hasCells)
  const layout = fitting.find(({ needs }) => needs.every((name) => hasValue(columns, name, hasCells)))
  if (layout === undefined) return undefined
  refuseBadAnswer(columns)
  const example = layout.read(columns)
  return example && { example, layout: layout.name }
}

function hasValue(columns: Columns, name: string, hasCells: boolean): boolean {
  if (name === 'instruction' && !isEmpty(columns.peek('input'))) return true
  // In a table, an empty cell is all that null can be.
  const mayBeEmpty = !hasCells && name !== 'messages' && name !== 'conversations'
  return mayBeEmpty ? columns.peek(name) !== undefined : !isEmpty(columns.peek(name))
}

function candidatesFor(columns: Columns): Layout[] {
  const named = LAYOUTS.filter(({ needs }) => needs.some((name) => columns.mapped.includes(name)))
  if (named.length > 0) return named
  // Beside a column of another layout, `text` is mostly a rendered copy of the example.
  const begun = LAYOUTS.filter(({ needs }) => needs.some((name) => columns.has(name)))
  return begun.length > 1 ? begun.filter(({ read }) => read !== fromText) : begun
}

function unknownLayout(columns: Columns, hasCells: boolean): ExamplesError {
  const layouts = LAYOUTS.map(({ needs }) => needs.map((name) => `"${name}"`).join(' and ')).join(', or ')
  return new ExamplesError(
    `has no known layout; its columns are: ${someNames(columns.names, MAX_NAMES) || 'none'}`,
    `${hasCells ? 'the first row must name the columns, and ' : ''}an example needs ${layouts} alone`,
    columns.has('text') ? `${NAME_COLUMNS}, or learn only the text with --columns text=text` : NAME_COLUMNS
  )
}

/** By default, pandas writes one object, in which each column maps row numbers to values. */
function refuseWholeTable(columns: Columns): void {
  const isColumn = (value: unknown): boolean => isObject(value) && /^\d+$/.test(keyText(Object.keys(value)[0] ?? ''))
  const entries = columns.entries()
  if (entries.length > 0 && entries.every(([, value]) => isColumn(value)))
    throw new ExamplesError('is a whole table, column by column', 'in pandas, save it with to_json(orient="records")')
}

function refusePreferences(columns: Columns): void {
  const has = (name: string): boolean => !isEmpty(columns.peek(name))
  if (!has('preferred_output') && !(has('chosen') && has('rejected'))) return
  const map = chosenColumns(columns)
  throw new ExamplesError(
    `is a preference pair (${has('chosen') ? '"chosen" and "rejected"' : '"preferred_output"'}), which supervised fine-tuning cannot learn`,
    `to train with DPO, ${OWN_METHOD}`,
    map && `to learn only the chosen answers, add --columns ${map}`
  )
}

/** The value of `--columns` that learns the chosen answer of a preference pair, if there is one. */
function chosenColumns(columns: Columns): string | undefined {
  const chosen = columns.peek('chosen')
  const question = ['prompt', 'instruction', 'question', 'input'].find((name) => !isEmpty(columns.peek(name)))
  const asCompletion = question && `prompt=${question},completion=chosen`
  const isAskedInTurns = question !== undefined && isTurns(columns.peek(question))
  if (isTurns(chosen)) {
    if (turnsIn(columns, 'chosen')[0]?.['role'] !== 'assistant') return 'messages=chosen'
    return isAskedInTurns || Array.isArray(chosen) ? asCompletion : undefined
  }
  if (typeof chosen !== 'string') return undefined
  if (question === undefined) return 'text=chosen'
  return isAskedInTurns ? asCompletion : `instruction=${question},output=chosen`
}

/** KTO marks a bad answer. A `label` of 0 is mostly the number of a class. */
function refuseBadAnswer(columns: Columns): void {
  for (const name of ['label', 'kto_tag']) {
    const label = textOf(columns.peek(name))?.trim() ?? ''
    if (FALSE.test(label) || (name === 'kto_tag' && label === '0'))
      throw new ExamplesError(
        `has "${name}": false, but its answer would be learned as a good one`,
        `remove such examples or that column; to learn from bad answers too, ${OWN_METHOD}`,
        ignoreHint(name)
      )
  }
}

/** Whether it is a list of messages. Python's spelling in a string counts too, so that it is refused and not learned. */
function isTurns(value: unknown): boolean {
  if (typeof value !== 'string') return Array.isArray(value)
  const has = (key: string): boolean => value.includes(`"${key}"`) || value.includes(`'${key}'`)
  const isList = /^\s*\[\s*\{/.test(value) && value.trimEnd().endsWith(']')
  return isList && ((has('role') && has('content')) || (has('from') && has('value')))
}

function turnsIn(columns: Columns, name: string): Fields[] {
  const tools = ['tools', 'functions'].flatMap((key) => jsonIn(columns.peek(key)))
  return messagesOf(columns.read(name), name, tools)
}

function fromTurns(columns: Columns, name: string): Conversation | undefined {
  return conversation(columns, turnsIn(columns, name))
}

/** With lists of messages, as TRL has them, only the completion is learned. */
function fromCompletion(columns: Columns): Example | undefined {
  const prompt = isTurns(columns.peek('prompt')) ? turnsIn(columns, 'prompt') : undefined
  const answer = columns.peek('completion')
  // JSON may be the right answer to a prompt that is plain text.
  const isList = prompt === undefined ? Array.isArray(answer) : isTurns(answer)
  const completion = isList ? turnsIn(columns, 'completion') : undefined
  if (completion?.length === 0) return undefined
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

function fromAlpaca(columns: Columns): Conversation | undefined {
  const history = listIn(columns.read('history'), 'history')
  const isPair = (pair: unknown): pair is [string, string] =>
    Array.isArray(pair) && pair.length === 2 && pair.every((text) => typeof text === 'string')
  if (!history.every(isPair))
    throw new ExamplesError(
      'has an invalid "history"',
      'write it like [["question", "answer"], ["question", "answer"]]',
      ignoreHint('history')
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
function conversation(columns: Columns, turns: Fields[]): Conversation | undefined {
  const messages = withSystem(turns, textIn(columns, 'system'))
  const [first = {}] = messages
  // A greeting before the first question has no prompt to be learned from.
  const weighted = isLearned(first) ? messages.with(0, { ...first, weight: 0 }) : messages
  if (!weighted.some(isLearned) || weighted.some(isNullMessage)) return undefined
  // Hermes datasets list the tools in the system prompt, and the chat template would list them again.
  const isListed = first['role'] === 'system' && JSON.stringify(first['content']).includes('<tools>')
  const tools = isListed ? [] : toolsOf(columns.read('tools'))
  const functions = schemasIn(columns.read('functions'), 'functions')
  const given = columns.read('chat_template_kwargs')
  const options = isEmpty(given) ? null : jsonIn(given)
  if (options !== null && !isObject(options))
    throw new ExamplesError('has "chat_template_kwargs" that is not a JSON object')
  return {
    messages: weighted,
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
  throw new ExamplesError(
    'has a "system" that differs from its first message',
    'keep one of the two system prompts',
    ignoreHint('system')
  )
}

function textIn(columns: Columns, name: string): string {
  const text = textOf(columns.read(name) ?? '')
  if (text !== undefined) return text
  const isNeeded = LAYOUTS.some(({ needs }) => needs.includes(name))
  throw new ExamplesError(`has "${name}" that is not a string`, 'write it as text', isNeeded ? '' : ignoreHint(name))
}

/** A number or a boolean counts as its text, as it does in a CSV file. */
function textOf(value: unknown): string | undefined {
  return typeof value === 'string' || typeof value === 'boolean' ? String(value) : digitsOf(value)
}
