/**
 * Converts a row in any known layout (a set of columns, such as Alpaca's or ShareGPT's) into a training example, and
 * rejects rows that the training program cannot use.
 */
import { someNames } from '../../../core/text/some-names.ts'
import type { Columns } from './columns.ts'
import {
  isTrainedOn,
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
  /** The columns that identify this layout. */
  needs: string[]
  /** Returns undefined if the row has nothing to train on. */
  read: (columns: Columns, asChat: boolean) => Example | undefined
}

/** The first match is used, because datasets often have a `prompt` column in addition to their real ones. */
const LAYOUTS: Layout[] = [
  { name: 'OpenAI messages', needs: ['messages'], read: (columns) => fromMessages(columns, 'messages') },
  { name: 'ShareGPT', needs: ['conversations'], read: (columns) => fromMessages(columns, 'conversations') },
  { name: 'prompt and completion', needs: ['prompt', 'completion'], read: fromCompletion },
  { name: 'Alpaca', needs: ['instruction', 'output'], read: fromAlpaca },
  { name: 'plain text', needs: ['text'], read: fromText }
]
/** The column names that `--columns` accepts. */
export const COLUMN_NAMES = [...LAYOUTS.flatMap(({ needs }) => needs), 'input', 'history', 'system', 'tools']

export const COLUMNS_HINT = 'name your columns like --columns instruction=question,output=answer'

const MAX_NAMES = 12
const CUSTOM_METHOD_HINT = 'see docs/guides/fine-tuning/dpo-and-grpo.md'
/** Spreadsheets localize the value FALSE. */
const FALSE_PATTERN = /^(false|falsch|faux|falso|onwaar)$/i

/**
 * Converts a row. Returns undefined if it has nothing to train on.
 * @param hasCells whether the row comes from a CSV file
 * @param asChat whether a prompt and a completion that are strings become a conversation
 * @throws ExamplesError
 */
export function exampleOf(
  columns: Columns,
  hasCells: boolean,
  asChat: boolean
): { example: Example; layout: string } | undefined {
  refuseWholeTable(columns)
  refusePreferences(columns)
  const media = mediaKeyIn(columns.entries())
  if (media !== undefined) throw mediaError(`has "${media}"`, ignoreHint(media))
  const matching = candidatesFor(columns).filter(({ needs }) => needs.every((name) => columns.has(name)))
  if (matching.length === 0) throw unknownLayout(columns, hasCells)
  const layout = matching.find(({ needs }) => needs.every((name) => hasValue(columns, name, hasCells)))
  if (layout === undefined) return undefined
  refuseBadAnswer(columns)
  const example = layout.read(columns, asChat)
  return example && { example, layout: layout.name }
}

function hasValue(columns: Columns, name: string, hasCells: boolean): boolean {
  if (name === 'instruction' && !isEmpty(columns.peek('input'))) return true
  // CSV has no null, so an empty cell counts as missing.
  const mayBeEmpty = !hasCells && name !== 'messages' && name !== 'conversations'
  return mayBeEmpty ? columns.peek(name) !== undefined : !isEmpty(columns.peek(name))
}

function candidatesFor(columns: Columns): Layout[] {
  const mappedLayouts = LAYOUTS.filter(({ needs }) => needs.some((name) => columns.mapped.includes(name)))
  if (mappedLayouts.length > 0) return mappedLayouts
  // Next to a column of another layout, `text` is usually a rendered copy of the example.
  const partialMatches = LAYOUTS.filter(({ needs }) => needs.some((name) => columns.has(name)))
  return partialMatches.length > 1 ? partialMatches.filter(({ read }) => read !== fromText) : partialMatches
}

function unknownLayout(columns: Columns, hasCells: boolean): ExamplesError {
  const layouts = LAYOUTS.map(({ needs }) => needs.map((name) => `"${name}"`).join(' and ')).join(', or ')
  return new ExamplesError(
    `has no known layout; its columns are: ${someNames(columns.names, MAX_NAMES) || 'none'}`,
    `${hasCells ? 'the first row must name the columns, and ' : ''}an example needs ${layouts} alone`,
    columns.has('text') ? `${COLUMNS_HINT}, or learn only the text with --columns text=text` : COLUMNS_HINT
  )
}

/**
 * Rejects a row that is really a whole table. By default, pandas writes one object, in which each column maps row
 * numbers to values.
 */
function refuseWholeTable(columns: Columns): void {
  const isColumn = (value: unknown): boolean => isObject(value) && /^\d+$/.test(keyText(Object.keys(value)[0] ?? ''))
  const entries = columns.entries()
  if (entries.length > 0 && entries.every(([, value]) => isColumn(value)))
    throw new ExamplesError('is a whole table, column by column', 'in pandas, save it with to_json(orient="records")')
}

function refusePreferences(columns: Columns): void {
  const has = (name: string): boolean => !isEmpty(columns.peek(name))
  if (!has('preferred_output') && !(has('chosen') && has('rejected'))) return
  const columnsOption = chosenColumns(columns)
  throw new ExamplesError(
    `is a preference pair (${has('chosen') ? '"chosen" and "rejected"' : '"preferred_output"'}), which supervised fine-tuning cannot learn`,
    `to train with DPO, ${CUSTOM_METHOD_HINT}`,
    columnsOption && `to learn only the chosen answers, add --columns ${columnsOption}`
  )
}

/** The `--columns` value that would train on the chosen answer of a preference pair, if there is one. */
function chosenColumns(columns: Columns): string | undefined {
  const chosen = columns.peek('chosen')
  const question = ['prompt', 'instruction', 'question', 'input'].find((name) => !isEmpty(columns.peek(name)))
  const asCompletion = question && `prompt=${question},completion=chosen`
  const isPromptMessageList = question !== undefined && isMessageList(columns.peek(question))
  if (isMessageList(chosen)) {
    if (messagesIn(columns, 'chosen')[0]?.['role'] !== 'assistant') return 'messages=chosen'
    return isPromptMessageList || Array.isArray(chosen) ? asCompletion : undefined
  }
  if (typeof chosen !== 'string') return undefined
  if (question === undefined) return 'text=chosen'
  return isPromptMessageList ? asCompletion : `instruction=${question},output=chosen`
}

/**
 * Rejects rows that are labeled as bad answers, as in KTO datasets. A `label` of 0 is allowed, because it is usually a
 * class index.
 */
function refuseBadAnswer(columns: Columns): void {
  for (const name of ['label', 'kto_tag']) {
    const label = textOf(columns.peek(name))?.trim() ?? ''
    if (FALSE_PATTERN.test(label) || (name === 'kto_tag' && label === '0'))
      throw new ExamplesError(
        `has "${name}": false, but its answer would be learned as a good one`,
        `remove such examples or that column; to learn from bad answers too, ${CUSTOM_METHOD_HINT}`,
        ignoreHint(name)
      )
  }
}

/**
 * Whether a value is a list of messages. A Python repr in a string counts too, so that it is rejected instead of
 * trained on as text.
 */
function isMessageList(value: unknown): boolean {
  if (typeof value !== 'string') return Array.isArray(value)
  const has = (key: string): boolean => value.includes(`"${key}"`) || value.includes(`'${key}'`)
  const isList = /^\s*\[\s*\{/.test(value) && value.trimEnd().endsWith(']')
  return isList && ((has('role') && has('content')) || (has('from') && has('value')))
}

function messagesIn(columns: Columns, name: string): Fields[] {
  const tools = ['tools', 'functions'].flatMap((key) => jsonIn(columns.peek(key)))
  return messagesOf(columns.read(name), name, tools)
}

function fromMessages(columns: Columns, name: string): Conversation | undefined {
  return conversation(columns, messagesIn(columns, name))
}

/** If the prompt and completion are lists of messages, as in TRL, only the completion is trained on. */
function fromCompletion(columns: Columns, asChat: boolean): Example | undefined {
  const prompt = isMessageList(columns.peek('prompt')) ? messagesIn(columns, 'prompt') : undefined
  const answer = columns.peek('completion')
  // JSON may be the right answer to a prompt that is plain text.
  const isList = prompt === undefined ? Array.isArray(answer) : isMessageList(answer)
  const completion = isList ? messagesIn(columns, 'completion') : undefined
  if (completion?.length === 0) return undefined
  if (prompt === undefined && completion === undefined && !asChat)
    return { prompt: textIn(columns, 'prompt'), completion: textIn(columns, 'completion') }
  if (completion !== undefined && completion[0]?.['role'] !== 'assistant')
    throw new ExamplesError(
      'has a "completion" that does not start with the assistant',
      'put the earlier messages into "prompt"',
      'if it is the whole conversation, use --columns messages=COLUMN'
    )
  const promptMessages = prompt ?? [{ role: 'user', content: textIn(columns, 'prompt') }]
  return conversation(columns, [
    ...promptMessages.map((message) => (message['role'] === 'assistant' ? { ...message, weight: 0 } : message)),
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
  // An assistant greeting before the first user message has no prompt, so it is not trained on.
  const weighted = isTrainedOn(first) ? messages.with(0, { ...first, weight: 0 }) : messages
  if (!weighted.some(isTrainedOn) || weighted.some(isNullMessage)) return undefined
  // Hermes datasets list the tools in the system prompt, and the chat template would list them again.
  const areToolsInPrompt = first['role'] === 'system' && JSON.stringify(first['content']).includes('<tools>')
  const tools = areToolsInPrompt ? [] : toolsOf(columns.read('tools'))
  const functions = schemasIn(columns.read('functions'), 'functions')
  const rawOptions = columns.read('chat_template_kwargs')
  const options = isEmpty(rawOptions) ? null : jsonIn(rawOptions)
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
