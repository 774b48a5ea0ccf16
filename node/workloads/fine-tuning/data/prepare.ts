/**
 * Validates training data before any provider is paid, and converts it if the training program cannot read it directly.
 */
import { createWriteStream } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { setImmediate } from 'node:timers/promises'
import { someNames } from '../../../core/text/some-names.ts'
import { type ColumnMap, Columns } from './columns.ts'
import { hasCalls, isTrainedOn, MESSAGE_KEYS } from './conversation.ts'
import { ExamplesError, excerpt, withErrorPrefix } from './errors.ts'
import { isEmpty, keyText, stringifyExact } from './exact-json.ts'
import { type Example, exampleOf, COLUMNS_HINT } from './layouts.ts'
import type { Row } from './row.ts'
import { type ExamplesFile, isParquet, rowsOf } from './rows.ts'

/** After this many rows, progress is reported and the event loop gets to run. */
const ROWS_PER_TICK = 256
const MAX_UNUSED = 12
/** The keys of a conversation that the training program reads. */
const PROGRAM_KEYS = ['messages', 'tools', 'functions', 'chat_template_kwargs']
/** This key is part of OpenAI's format but does not affect tokens, so it causes no warning. */
const IGNORED_KEY = 'parallel_tool_calls'
/** The tokens with which chat templates open a turn. */
const TURN_MARKER = /<[|｜][^<>\s]+>|<start_of_turn>|\[INST\]/g

type Files = Iterable<ExamplesFile> | AsyncIterable<ExamplesFile>
/** One line of the training program's JSONL. `isUnchanged` is true if the original row needs no conversion. */
interface Line {
  line: string
  isUnchanged: boolean
}
const NO_LINE: Line = { line: '', isUnchanged: false }

export interface ReadOptions {
  /** Undefined in the API, which has no `--columns`. */
  columns?: ColumnMap | undefined
  /** The model's chat template: empty if it has none, undefined if it is unknown. */
  template?: string | undefined
  /** Whether a prompt and a completion that are strings become a conversation. */
  chat?: boolean | undefined
  onProgress?: (examples: number) => void
  signal?: AbortSignal | undefined
}

/** Statistics and warnings about the examples read so far. */
export class Findings {
  examples = 0
  /** Rows with nothing to train on. They do not count as examples. */
  skipped = 0
  /** Examples whose prompt is a string that is not in the format of the chat template. */
  plainPrompts = 0
  longestBytes = 0
  readonly layouts = new Set<string>()
  /** The entries of `ReadOptions.columns` that had an effect on at least one row. */
  readonly applied = new Set<string>()
  readonly #unused = new Set<string>()
  #emptyAnswers = 0
  #firstEmptyAnswer = ''
  #firstSkipped = ''
  /** Appended to the warning about unused keys. */
  unusedHint = ''

  get warnings(): string[] {
    const warnings: string[] = []
    if (this.#unused.size > 0)
      warnings.push(`these keys are not used: ${someNames([...this.#unused], MAX_UNUSED)}${this.unusedHint}`)
    if (this.skipped > 0)
      warnings.push(
        `skipped ${this.skipped} of ${this.examples + this.skipped} examples that have no answer or no prompt, first ${this.#firstSkipped}`
      )
    if (this.#emptyAnswers > 0)
      warnings.push(
        `${this.#emptyAnswers} of ${this.examples} examples teach an empty answer, first ${this.#firstEmptyAnswer}`
      )
    return warnings
  }

  /** @param option how to ask for a chat in the caller's interface */
  plainPromptWarnings(template: string | undefined, option: string): string[] {
    if (this.plainPrompts === 0 || template === '') return []
    return [
      `${this.plainPrompts} of ${this.examples} examples are trained without the model's chat template, so it learns them for /v1/completions; to ask it in a chat, ${option}`
    ]
  }

  addUnused(keys: readonly string[]): void {
    for (const key of keys)
      if (key !== IGNORED_KEY && this.#unused.size < 100 * MAX_UNUSED) this.#unused.add(excerpt(key))
  }

  addSkipped(place: string): void {
    this.skipped++
    this.#firstSkipped ||= place
  }

  addEmptyAnswer(place: string): void {
    this.#emptyAnswers++
    this.#firstEmptyAnswer ||= place
  }
}

/** Checks that a file has a readable format and at least one row, whatever its columns are. @throws ExamplesError */
export async function checkContainer(file: ExamplesFile): Promise<void> {
  if (await isParquet(file)) {
    const { parquetRowCount } = await import('./parquet-rows.ts')
    const count = await parquetRowCount(file.path).catch((error: unknown) => {
      throw withErrorPrefix(`${file.name}: `, error)
    })
    if (count > 0) return
  }
  for await (const _ of readRowsCooperatively(file));
}

/** @throws ExamplesError */
export async function checkExamples(file: ExamplesFile, options: ReadOptions = {}): Promise<Findings> {
  const findings = new Findings()
  for await (const _ of linesOf([file], options, findings));
  return findings
}

/**
 * Resolves with the file for the training program: the original, or a converted copy.
 * @param target prepares a location for the copy, and resolves with its path
 * @throws ExamplesError
 */
export async function prepareExamples(
  file: ExamplesFile,
  target: () => Promise<string>,
  options: ReadOptions = {}
): Promise<{ path: string; findings: Findings }> {
  const findings = (await isParquet(file)) ? undefined : await checkUnconverted(file, options)
  if (findings !== undefined) return { path: file.path, findings }
  const path = await target()
  return { path, findings: await convertExamples([file], path, options) }
}

/**
 * Validates a file that needs no conversion. Returns undefined at the first row that does, without checking the rest.
 * @throws ExamplesError
 */
export async function checkUnconverted(file: ExamplesFile, options: ReadOptions = {}): Promise<Findings | undefined> {
  const findings = new Findings()
  for await (const { isUnchanged } of linesOf([file], options, findings)) if (!isUnchanged) return undefined
  return findings
}

/** Writes the examples of all files as the program's JSONL. @throws ExamplesError */
export async function convertExamples(files: Files, target: string, options: ReadOptions = {}): Promise<Findings> {
  const findings = new Findings()
  async function* text(): AsyncGenerator<string> {
    for await (const { line } of linesOf(files, options, findings)) yield line
  }
  await pipeline(text, createWriteStream(target, { mode: 0o600 }))
  return findings
}

async function* readRowsCooperatively(file: ExamplesFile): AsyncGenerator<Row> {
  let count = 0
  try {
    for await (const row of rowsOf(file)) {
      yield row
      if (++count % ROWS_PER_TICK === 0) await setImmediate()
    }
    if (count === 0) throw new ExamplesError('the file has no examples', 'add some; a table also needs a header row')
  } catch (error) {
    throw withErrorPrefix(`${file.name}: `, error)
  }
}

async function* linesOf(files: Files, options: ReadOptions, findings: Findings): AsyncGenerator<Line> {
  let first: ExamplesFile | undefined
  for await (const file of files) {
    first ??= file
    for await (const row of readRowsCooperatively(file)) {
      options.signal?.throwIfAborted()
      try {
        yield lineOf(file === first ? row : { ...row, place: `${row.place} of ${file.name}` }, options, findings)
      } catch (error) {
        throw withErrorPrefix(`${file.name}: ${row.place} `, error)
      }
    }
  }
  if (findings.examples === 0)
    throw new ExamplesError(
      `${first?.name}: no example has anything to learn`,
      'an example needs a text, or a prompt and an answer; in a conversation, that has the role "assistant"'
    )
}

function lineOf(row: Row, options: ReadOptions, findings: Findings): Line {
  const columns = new Columns(row.fields, options.columns ?? {})
  const converted = exampleOf(columns, row.hasCells === true, options.chat === true)
  if (converted === undefined) {
    findings.addSkipped(row.place)
    return NO_LINE
  }
  const { example, layout } = converted
  refuseForModel(example, options.template)
  findings.addUnused([...columns.unused, ...unusedInMessages(example)])
  if ('text' in example) {
    // Corpora of plain text have empty rows between their documents.
    if (example.text.trim() === '') return NO_LINE
    if (options.columns !== undefined && columns.mapped.length === 0)
      findings.unusedHint = `; only "text" is learned, unless you ${COLUMNS_HINT}`
  }
  const line = `${stringifyExact(example)}\n`
  findings.examples++
  if ('prompt' in example && !isRendered(example.prompt, options.template)) findings.plainPrompts++
  findings.longestBytes = Math.max(findings.longestBytes, Buffer.byteLength(line))
  findings.layouts.add(layout)
  for (const name of columns.applied) findings.applied.add(name)
  if (hasEmptyAnswer(example)) findings.addEmptyAnswer(row.place)
  if (findings.examples % ROWS_PER_TICK === 0) options.onProgress?.(findings.examples)
  // An ignored column forces a conversion, so that it is not uploaded to the provider.
  return { line, isUnchanged: columns.ignored.length === 0 && isUnchanged(row, example) }
}

/** Whether the user has applied the chat template already. */
function isRendered(prompt: string, template: string | undefined): boolean {
  return prompt.match(TURN_MARKER)?.some((marker) => template?.includes(marker) !== false) === true
}

/** Whether the training program would read exactly this example from the original row. */
function isUnchanged({ fields, isJsonLine }: Row, example: Example): boolean {
  const exampleFields = new Map<string, unknown>(Object.entries(example))
  if (isJsonLine !== true || [...exampleFields].some(([key, value]) => fields[key] !== value)) return false
  const reservedKeys = 'text' in example ? [...PROGRAM_KEYS, 'prompt', 'completion'] : PROGRAM_KEYS
  if (!('messages' in example)) return reservedKeys.every((key) => !(key in fields))
  return reservedKeys.every(
    (key) => exampleFields.has(key) || (typeof fields[key] !== 'string' && isEmpty(fields[key]))
  )
}

/**
 * Rejects examples that are well-formed, but would make the training program fail with this model after a provider has
 * been leased.
 */
function refuseForModel(example: Example, template: string | undefined): void {
  if (!('messages' in example)) return
  const { messages } = example
  if (template === '')
    throw new ExamplesError(
      'is a conversation, but the model has no chat template',
      'use its Instruct version, or examples like {"prompt": "2+2=", "completion": "4"}'
    )
  if (template?.includes('tool_calls') === false && messages.some(hasCalls))
    throw new ExamplesError(
      "has tool calls, which the model's chat template leaves out",
      'write them as text, or choose another model'
    )
}

function unusedInMessages(example: Example): string[] {
  if (!('messages' in example)) return []
  const entries = example.messages.flatMap((message) => Object.entries(message))
  return entries
    .filter(([key, value]) => !MESSAGE_KEYS.has(key) && !isEmpty(value))
    .map(([key]) => `${keyText(key)} (of a message)`)
}

function hasEmptyAnswer(example: Example): boolean {
  if ('text' in example) return false
  if ('completion' in example) return example.completion === ''
  return example.messages.some((message) => isTrainedOn(message) && !hasCalls(message) && isEmpty(message['content']))
}
