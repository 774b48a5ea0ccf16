/** Checks examples before any provider is paid for reading them, and converts them if the training program cannot read them. */
import { createWriteStream } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { setImmediate } from 'node:timers/promises'
import { someNames } from '../../../core/text/some-names.ts'
import { type ColumnMap, Columns } from './columns.ts'
import { hasCalls, isLearned, MESSAGE_KEYS } from './conversation.ts'
import { ExamplesError, excerpt, prefixed } from './errors.ts'
import { isEmpty, keyText, stringifyExact } from './exact-json.ts'
import { type Example, exampleOf, NAME_COLUMNS } from './layouts.ts'
import type { Row } from './row.ts'
import { type ExamplesFile, isParquet, rowsOf } from './rows.ts'

/** Progress is reported, and other requests are answered, after so many rows. */
const ROWS_AT_ONCE = 256
const MAX_UNUSED = 12
/** The keys that the program reads of a conversation. */
const PROGRAM_KEYS = ['messages', 'tools', 'functions', 'chat_template_kwargs']
/** OpenAI's format has it, and it changes no token. */
const MEANINGLESS = 'parallel_tool_calls'

type Files = Iterable<ExamplesFile> | AsyncIterable<ExamplesFile>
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
  onProgress?: (examples: number) => void
  signal?: AbortSignal | undefined
}

/** What was found in the examples that were read so far. */
export class Findings {
  examples = 0
  /** Rows that have nothing to learn. They do not count as examples. */
  skipped = 0
  longestBytes = 0
  readonly layouts = new Set<string>()
  /** The names of `ReadOptions.columns` that had an effect on some row. */
  readonly applied = new Set<string>()
  readonly #unused = new Set<string>()
  #withoutAnswer = 0
  #firstWithoutAnswer = ''
  #firstSkipped = ''
  /** Follows the unused keys. */
  unusedHint = ''

  get warnings(): string[] {
    const warnings: string[] = []
    if (this.#unused.size > 0)
      warnings.push(`these keys are not used: ${someNames([...this.#unused], MAX_UNUSED)}${this.unusedHint}`)
    if (this.skipped > 0)
      warnings.push(
        `skipped ${this.skipped} of ${this.examples + this.skipped} examples that have no answer or no prompt, first ${this.#firstSkipped}`
      )
    if (this.#withoutAnswer > 0)
      warnings.push(
        `${this.#withoutAnswer} of ${this.examples} examples teach an empty answer, first ${this.#firstWithoutAnswer}`
      )
    return warnings
  }

  addUnused(keys: readonly string[]): void {
    for (const key of keys)
      if (key !== MEANINGLESS && this.#unused.size < 100 * MAX_UNUSED) this.#unused.add(excerpt(key))
  }

  addSkipped(place: string): void {
    this.skipped++
    this.#firstSkipped ||= place
  }

  addWithoutAnswer(place: string): void {
    this.#withoutAnswer++
    this.#firstWithoutAnswer ||= place
  }
}

/** Checks that a file has rows, in whatever layout. @throws ExamplesError */
export async function checkContainer(file: ExamplesFile): Promise<void> {
  if (await isParquet(file)) {
    const { parquetRowCount } = await import('./parquet-rows.ts')
    const count = await parquetRowCount(file.path).catch((error: unknown) => {
      throw prefixed(`${file.name}: `, error)
    })
    if (count > 0) return
  }
  for await (const _ of paced(file));
}

/** @throws ExamplesError */
export async function checkExamples(file: ExamplesFile, options: ReadOptions = {}): Promise<Findings> {
  const findings = new Findings()
  for await (const _ of linesOf([file], options, findings));
  return findings
}

/**
 * Resolves with the file that the program gets: the given one, or a converted copy.
 * @param target makes room for the copy, and resolves with its path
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

/** Undefined if the file must be converted. Its rest is then unchecked. @throws ExamplesError */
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

async function* paced(file: ExamplesFile): AsyncGenerator<Row> {
  let count = 0
  try {
    for await (const row of rowsOf(file)) {
      yield row
      if (++count % ROWS_AT_ONCE === 0) await setImmediate()
    }
    if (count === 0) throw new ExamplesError('the file has no examples', 'add some; a table also needs a header row')
  } catch (error) {
    throw prefixed(`${file.name}: `, error)
  }
}

async function* linesOf(files: Files, options: ReadOptions, findings: Findings): AsyncGenerator<Line> {
  let first: ExamplesFile | undefined
  for await (const file of files) {
    first ??= file
    for await (const row of paced(file)) {
      options.signal?.throwIfAborted()
      try {
        yield lineOf(file === first ? row : { ...row, place: `${row.place} of ${file.name}` }, options, findings)
      } catch (error) {
        throw prefixed(`${file.name}: ${row.place} `, error)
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
  const found = exampleOf(columns, row.hasCells === true)
  if (found === undefined) {
    findings.addSkipped(row.place)
    return NO_LINE
  }
  const { example, layout } = found
  refuseForModel(example, options.template)
  findings.addUnused([...columns.unused, ...unusedInMessages(example)])
  if ('text' in example) {
    // Corpora of plain text have empty rows between their documents.
    if (example.text.trim() === '') return NO_LINE
    if (options.columns !== undefined && columns.mapped.length === 0)
      findings.unusedHint = `; only "text" is learned, unless you ${NAME_COLUMNS}`
  }
  const line = `${stringifyExact(example)}\n`
  findings.examples++
  findings.longestBytes = Math.max(findings.longestBytes, Buffer.byteLength(line))
  findings.layouts.add(layout)
  for (const name of columns.applied) findings.applied.add(name)
  if (hasEmptyAnswer(example)) findings.addWithoutAnswer(row.place)
  if (findings.examples % ROWS_AT_ONCE === 0) options.onProgress?.(findings.examples)
  // An ignored column does not go to the provider.
  return { line, isUnchanged: columns.ignored.length === 0 && isUnchanged(row, example) }
}

/** Whether the program, given the row itself, finds this example in it. */
function isUnchanged({ fields, isJsonLine }: Row, example: Example): boolean {
  const wanted = new Map<string, unknown>(Object.entries(example))
  if (isJsonLine !== true || [...wanted].some(([key, value]) => fields[key] !== value)) return false
  const others = 'text' in example ? [...PROGRAM_KEYS, 'prompt', 'completion'] : PROGRAM_KEYS
  if (!('messages' in example)) return others.every((key) => !(key in fields))
  return others.every((key) => wanted.has(key) || (typeof fields[key] !== 'string' && isEmpty(fields[key])))
}

/** What the format allows, but would end the program after it has leased a provider. */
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
  return example.messages.some((message) => isLearned(message) && !hasCalls(message) && isEmpty(message['content']))
}
