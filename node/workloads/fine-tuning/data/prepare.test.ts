import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import test from 'ava'
import { growsQuadratically } from '../../../core/_growth.ts'
import type { ColumnMap } from './columns.ts'
import { ExamplesError } from './errors.ts'
import { type Fields, parseExact, stringifyExact } from './exact-json.ts'
import { checkContainer, checkExamples, checkUnconverted, convertExamples } from './prepare.ts'

const dir = mkdtempSync(join(tmpdir(), 'swarm-examples-'))
test.after.always(() => rmSync(dir, { recursive: true, force: true }))

/** Python wrote the JSONL files, and pyarrow the same rows as Parquet, in six codecs and with one row per group. */
const sample = (name: string): Buffer => readFileSync(new URL(`_samples/${name}`, import.meta.url))

let files = 0
function saved(name: string, content: string | Buffer) {
  const path = join(dir, String(files++))
  writeFileSync(path, content)
  return { path, name }
}

async function converted(name: string, content: string | Buffer, columns: ColumnMap = {}): Promise<string> {
  const target = join(dir, String(files++))
  await convertExamples([saved(name, content)], target, { columns })
  return readFileSync(target, 'utf8')
}

const jsonl = (...rows: Array<object | string>): string =>
  rows.map((row) => `${typeof row === 'string' ? row : JSON.stringify(row)}\n`).join('')
const linesOf = (text: string): string[] => text.trimEnd().split('\n')
const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le')

/** As Excel writes it, with capitals in the header and an empty row after it. */
function table(text: string, delimiter: string): string {
  const rows = linesOf(text).map((line) => parseExact(line) as Fields)
  const names = [...new Set(rows.flatMap((row) => Object.keys(row)))]
  const cell = (value: unknown = ''): string => {
    const content = typeof value === 'string' ? value : stringifyExact(value)
    return /["\n]/.test(content) || content.includes(delimiter) ? `"${content.replaceAll('"', '""')}"` : content
  }
  const header = names.map((name) => name.toUpperCase())
  const body = rows.map((row) => names.map((name) => cell(row[name])))
  return [header, names.map(() => ''), ...body].map((cells) => `${cells.join(delimiter)}\r\n`).join('')
}

const CONTAINERS: Record<string, (text: string) => string | Buffer> = {
  'plain.jsonl': (text) => text,
  'without-extension': (text) => `\uFEFF${text.replaceAll('\n', '\r\n\r\n\uFEFF')}`,
  'powershell.txt': utf16,
  'packed.jsonl.gz': (text) => gzipSync(text),
  'one-line.json': (text) => `[${linesOf(text).join()}]`,
  'indented.json': (text) => `[\n${linesOf(text).join(',\n').replaceAll(/^\{/gm, '  {\n    ')}\n]\n`,
  'commas.csv': (text) => table(text, ','),
  'semicolons.csv': (text) => `\uFEFF${table(text, ';')}`,
  'declared.csv': (text) => `sep=|\r\n${table(text, '|')}`,
  'unicode.tsv': (text) => utf16(table(text, '\t'))
}

for (const [layout, expected] of Object.entries({
  messages: 'messages',
  sharegpt: 'messages',
  alpaca: 'messages',
  lists: 'messages',
  tools: 'tools',
  'sharegpt-tools': 'tools',
  completion: 'completion',
  text: 'text'
}))
  test(`${layout} gives the same lines in every container`, async (t) => {
    const lines = sample(`${expected}.jsonl`).toString()
    for (const [name, write] of Object.entries(CONTAINERS))
      t.is(await converted(name, write(sample(`${layout}.jsonl`).toString())), lines, name)
    t.is(await converted('a.parquet', sample(`${layout}.parquet`)), lines)
  })

const user = { role: 'user', content: 'Hi' }
const assistant = { role: 'assistant', content: 'Arr' }
const system = { role: 'system', content: 'Be brief' }
const messages = [user, assistant]
const calling = (given: unknown) => ({ role: 'assistant', tool_calls: [{ function: { name: 'f', arguments: given } }] })

const tool = (properties: object) => ({ type: 'function', function: { name: 'f', parameters: { properties } } })
const hermes = [{ role: 'system', content: '<tools>f</tools>' }, ...messages]
const nullable = { type: ['string', 'null'], default: null }

test('system prompts, histories, refusals and other names of columns reach the program', async (t) => {
  const cases: Array<[object, object, ColumnMap?]> = [
    [{ system: 'Be brief', messages }, { messages: [system, ...messages] }],
    [{ instruction: 'Hi', output: 'Arr', history: [['Hi', 'Arr']] }, { messages: [...messages, ...messages] }],
    [
      { prompt: [...messages, user], completion: [assistant] },
      { messages: [user, { ...assistant, weight: 0 }, ...messages] }
    ],
    [{ messages: [user, { role: 'assistant', content: null, refusal: 'Arr' }] }, { messages }],
    [
      { messages: null, prompt: '2+2=', completion: 4 },
      { prompt: '2+2=', completion: '4' }
    ],
    [{ Question: 'Hi', answer: 'Arr', text: 'x' }, { messages }, { instruction: 'question', output: 'answer' }],
    [{ messages: [], chosen: messages, rejected: [user] }, { messages }, { messages: 'chosen' }],
    [
      {
        messages: [user, calling({ a: null, z: null, in: [{ b: 1, z: null }] }), calling('{"z": null}')],
        tools: [tool({ a: { ...nullable, enum: null }, default: null, in: { items: { properties: { b: {} } } } })]
      },
      {
        messages: [user, calling({ a: null, in: [{ b: 1 }] }), calling('{"z": null}')],
        tools: [tool({ a: nullable, in: { items: { properties: { b: {} } } } })]
      }
    ],
    [
      { messages: [user, calling({ unit: null })], tools: [tool({ unit: { type: 'string', default: null } })] },
      { messages: [user, calling({})], tools: [tool({ unit: { type: 'string' } })] }
    ],
    [{ messages: [user, calling('')], tools: 'null' }, { messages: [user, calling({})] }],
    [{ messages: hermes, tools: [tool({})] }, { messages: hermes }],
    [{ prompt: JSON.stringify([user]), completion: JSON.stringify([assistant]) }, { messages }],
    [
      { prompt: true, completion: JSON.stringify([assistant]) },
      { prompt: 'true', completion: JSON.stringify([assistant]) }
    ],
    ...[{ train: false }, { training: false }, { loss_weight: 0 }, { loss: false }, { masked: true }].map(
      (mask): [object, object] => [
        { messages: [user, { ...assistant, ...mask }, ...messages] },
        { messages: [user, { ...assistant, weight: 0 }, ...messages] }
      ]
    ),
    [{ messages: [user, calling(JSON.stringify('{"a": 1}'))] }, { messages: [user, calling('{"a": 1}')] }],
    [{ messages: [{ ...user, role: 'USER ' }, assistant] }, { messages }],
    [{ messages: [assistant, ...messages] }, { messages: [{ ...assistant, weight: 0 }, ...messages] }],
    [{ conversations: [user, { from: 'model', value: 'Arr' }], label: 0 }, { messages }],
    [{ messages, system: 'billing', 'My notes': 'x' }, { messages }, { system: '', 'my notes': '' }],
    [{ messages, body: 'Arr' }, { text: 'Arr' }, { text: 'body' }]
  ]
  for (const [row, expected, columns] of cases) {
    t.is(await converted('a.jsonl', jsonl(row), columns), jsonl(expected))
    t.is(await checkUnconverted(saved('a.jsonl', jsonl(row)), { columns }), undefined)
  }
})

test('a .txt file has one example per line, unless it is a table', async (t) => {
  t.is(await converted('a.txt', '[1] One, two\r\n\r\n{x}'), jsonl({ text: '[1] One, two' }, { text: '{x}' }))
  t.is(await converted('a.txt', utf16('Instruction\tOutput\r\nHi\tArr\r\n')), jsonl({ messages }))
  await t.throwsAsync(converted('a.txt', 'q\ta\nHi\tArr'), { message: /its columns are: q, a$/ })
})

test('examples that have nothing to learn are skipped and counted, unless none is left', async (t) => {
  const cases = [
    { messages: [user] },
    { messages: [assistant] },
    { messages: [user, { ...assistant, weight: 0 }] },
    { messages: [user, { role: 'assistant', content: null }] },
    { messages: [{ role: 'user', content: null }, assistant] },
    { messages: null, text: 'Hi' },
    { prompt: 'Hi', completion: null },
    { prompt: [user], completion: [] },
    { instruction: 'Hi', output: null, text: 'Hi' }
  ]
  const rows = jsonl({ messages }, ...cases)
  t.is(await converted('a.jsonl', rows), jsonl({ messages }))
  t.is(await checkUnconverted(saved('a.jsonl', rows)), undefined)
  t.deepEqual((await checkExamples(saved('a.jsonl', rows))).warnings, [
    'skipped 9 of 10 examples that have no answer or no prompt, first line 2'
  ])
  await t.throwsAsync(converted('a.jsonl', jsonl(...cases)), { message: 'a.jsonl: no example has anything to learn' })
})

test('an empty cell of a table counts as null, unless Alpaca has an input for its instruction', async (t) => {
  t.is(await converted('a.csv', 'instruction,input,output\nHi,,\n,,Arr\n,Hi,Arr'), jsonl({ messages }))
})

test('a quote inside a cell is text in TSV, and in a single column', async (t) => {
  t.is(
    await converted('a.tsv', 'prompt\tcompletion\n5" nail\t"a" b'),
    jsonl({ prompt: '5" nail', completion: '"a" b' })
  )
  t.is(
    await converted('a.csv', 'text\nsay "hi", ok\n"a ""b""\r\nc"'),
    jsonl({ text: 'say "hi", ok' }, { text: 'a "b"\nc' })
  )
})

test('an upload of Parquet is checked by its metadata alone', async (t) => {
  const file = saved('a.parquet', sample('text.parquet').fill(0xff, 4, 40))
  await t.notThrowsAsync(checkContainer(file))
  await t.throwsAsync(checkExamples(file), { message: /cannot be read/ })
  await t.throwsAsync(checkContainer(saved('a.parquet', 'PAR1')), { message: /^a.parquet: .* cannot be read/ })
})

test('a space after each delimiter is no part of the cells, and other spaces are', async (t) => {
  t.is(await converted('a.csv', 'prompt, completion\na, "b, c"'), jsonl({ prompt: 'a', completion: 'b, c' }))
  t.is(await converted('a.csv', 'prompt,completion\na, b'), jsonl({ prompt: 'a', completion: ' b' }))
})

test("OpenAI's format needs no conversion, and unused keys get one warning", async (t) => {
  const rows = jsonl(
    { messages: [{ role: 'developer', content: [{ type: 'text', text: 'Hi' }] }, calling('{"a": 1}')], id: 1 },
    { messages: [user, { ...assistant, refusal: null, loss: true }], parallel_tool_calls: false, tools: null, id: 2 },
    {
      messages: [user, { role: 'assistant', content: null, function_call: { name: 'f', arguments: '{}' } }],
      functions: [{ name: 'f' }],
      images: []
    },
    { prompt: 'Hi', completion: '', label: 1 },
    { messages: [user, calling(null)] },
    { text: 'Arr' }
  )
  for (const content of [rows, utf16(rows)])
    t.like(await checkUnconverted(saved('a.jsonl', content)), {
      examples: 6,
      warnings: [
        'these keys are not used: id, loss (of a message), label',
        '1 of 6 examples teach an empty answer, first line 4'
      ]
    })
})

test('an example that cannot be learned is refused by name and line', async (t) => {
  const image = { role: 'user', content: [{ type: 'image_url', image_url: { url: 'data:' } }] }
  const cases: Array<[object | string, RegExp]> = [
    ['{"messages"', /is not valid JSON: \{"messages"$/],
    ['{"text": "a\nb"}', /is not valid JSON/],
    ['[]', /is not a JSON object/],
    [{ question: 'a', answer: 'b' }, /has no known layout; its columns are: question, answer$/],
    [{ messages, chosen: 'a', rejected: 'b' }, /is a preference pair \("chosen" and "rejected"\)/],
    [{ input: { messages }, preferred_output: [assistant] }, /is a preference pair \("preferred_output"\)/],
    [{ prompt: 'a', completion: 'b', label: false }, /has "label": false/],
    [{ messages, kto_tag: '0' }, /has "kto_tag": false/],
    [{ instruction: 'a', response: 'b', text: 'a b' }, /has no known layout/],
    ['{"text": NaN}', /has NaN/],
    ['{"prompt": {"0": "a"}, "completion": {"0": "b"}}', /is a whole table/],
    [{ messages, images: ['a.png'] }, /has "images", but only text/],
    [{ messages: [image, assistant] }, /message 1: it has a part "image_url", but only text/],
    [{ messages: [user, { ...assistant, audio: { id: 'a' } }] }, /message 2: it has "audio"/],
    [{ messages: [user, calling('{"a": ')] }, /message 2: the "arguments" of f are not a JSON object/],
    [{ messages: [user, calling([1])] }, /"arguments" of f are not a JSON object: \[1\]/],
    [{ messages: [{ role: 'bot', content: '' }, assistant] }, /message 1: its role is "bot"; use one of system/],
    [{ messages: [{ role: 'user', content: {} }, assistant] }, /message 1: its "content" is not a string/],
    [{ messages: [user, { ...assistant, weight: 0.5 }] }, /its weight is 0.5/],
    [{ messages, tools: [{ type: 'function', function: {} }] }, /invalid tool 1: it has no name/],
    [{ messages: [system, ...messages], system: 'Be long' }, /"system" that differs/],
    [{ messages: "[{'role': 'user'}]" }, /"messages" that is not a JSON list/],
    [{ prompt: 'Hi', completion: messages }, /"completion" that does not start with the assistant/],
    [{ text: '\ud83d' }, /half of a surrogate pair/]
  ]
  for (const [row, message] of cases) {
    const file = saved('a.jsonl', jsonl({ messages }, '', row))
    const error = await t.throwsAsync(checkExamples(file), { instanceOf: ExamplesError, message })
    t.regex(error.message, /^a\.jsonl: line 3 /)
  }
})

test('a damaged or ambiguous file is refused', async (t) => {
  const cases: Array<[string, string | Buffer, RegExp]> = [
    ['a.jsonl', '', /no examples/],
    ['a.csv', 'prompt,completion\n', /no examples/],
    ['a.csv', Buffer.from(`text\n${'a\n'.repeat(50_000)}Grüße\n`, 'latin1'), /line 50002 is not UTF-8/],
    ['a.csv', 'prompt,completion\n"a\nb",c\nd,e,f', /row 3 has 3 cells, but the header has 2/],
    ['a.csv', 'prompt,completion\na,b\nc,"d\ne,f', /row 3 is not valid CSV/],
    ['a.csv', 'text,Text\na,b', /two columns are named "Text"/],
    ['a.csv', 'prompt;completion;label\na;b;FALSCH', /row 2 has "label": false/],
    ['a.json', '[{"text": "a"},\n{"text": "b"}', /array has no end/],
    ['a.json', '[{"text": "a"}, {"txt": "b"}]', /line 1 \(example 2\) has no known layout/],
    ['a.parquet', sample('text.parquet').subarray(0, -9), /Parquet file cannot be read/],
    ['a.jsonl.gz', gzipSync(sample('tools.jsonl')).subarray(0, -9), /gzip file is damaged/],
    ['a.tsv', 'prompt\tcompletion\na\t"b\nc\t5" nail', /row 2 has a quote that is not closed/],
    ['a.arrow', Buffer.alloc(8, 0xff), /is an Arrow file/],
    ['a.xlsx', 'PK\x03\x04', /Excel workbook/]
  ]
  for (const [name, content, message] of cases)
    await t.throwsAsync(checkExamples(saved(name, content)), { instanceOf: ExamplesError, message })
})

test('escapes and characters survive at every border between chunks', async (t) => {
  const text = '😀\\"}{'.repeat(70_000)
  t.is(await converted('a.json', `[${JSON.stringify({ text })}]`), jsonl({ text }))
})

test.serial('the time grows with the size of the file', async (t) => {
  const rows = (count: number): string[] => Array.from({ length: count }, () => JSON.stringify({ messages }))
  t.false(await growsQuadratically(async (count) => await converted('a.json', `[${rows(count).join()}]`), 16_000))
})
