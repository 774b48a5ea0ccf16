import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type TestModel, testHub } from '../../../files/models/_hub.ts'
import { UsageError } from '../../command/errors.ts'
import type { FinetuneFlags } from './flags.ts'
import { readTraining } from './request.ts'
import { Scratch } from './scratch.ts'

const COMMIT = 'c0'.repeat(20)
const DATASET = 'hf:datasets/a/b'
const line = (text: string): string => `${JSON.stringify({ text })}\n`
const LONG = 'long '.repeat(400)
const CARD = `---
configs:
- config_name: default
  data_files:
  - {split: train, path: "part-*"}
  - {split: validation, path: held.csv}
---
`
const FILES = {
  'README.md': Buffer.from(CARD),
  'part-a.jsonl': Buffer.from(line(LONG)),
  'part-b.jsonl': Buffer.from(line('second')),
  'held.csv': Buffer.from('text\nheld out')
}

async function setUp(t: ExecutionContext, dataset: Partial<TestModel> = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-examples-'))
  const hub = await testHub({ 'datasets/a/b': { commit: COMMIT, files: FILES, ...dataset } })
  const scratch = new Scratch(join(dir, 'cache'))
  t.teardown(() => {
    hub.close()
    scratch.remove()
    rmSync(dir, { recursive: true })
  })
  const read = async (examples: string, flags: FinetuneFlags = {}, env = {}) =>
    await readTraining('hf:a/model', examples, flags, { scratch, modelHub: hub.url, env: { HF_HOME: dir, ...env } })
  const saved = (name: string, content: string): string => {
    writeFileSync(join(dir, name), content)
    return join(dir, name)
  }
  return { hub, scratch, read, saved }
}

test("a gated dataset's splits are read with the user's token, and pinned to their commit", async (t) => {
  const { hub, read } = await setUp(t, { isGated: true, token: 'hf_secret' })
  await t.throwsAsync(read(DATASET), { message: /is gated/ })
  const { sets } = await read(DATASET, { validation: DATASET }, { HF_TOKEN: 'hf_secret' })
  t.deepEqual(
    sets.map(({ source, path }) => [source, readFileSync(path, 'utf8')]),
    [
      [`${DATASET}@${COMMIT}/train`, line(LONG) + line('second')],
      [`${DATASET}@${COMMIT}/validation`, line('held out')]
    ]
  )
  t.deepEqual(hub.leaked, [])
})

test('a download that differs from the list of the hub is refused', async (t) => {
  const { read } = await setUp(t, { wrong: { 'part-a.jsonl': Buffer.from(line(LONG.toUpperCase())) } })
  await t.throwsAsync(read(DATASET), { message: /part-a.jsonl .* does not match its file list/ })
  await t.throwsAsync(read('hf:a/b'), { message: /is the address of a model/ })
})

test('JSONL goes to the job as it is, and other files as a copy that the command removes', async (t) => {
  const { scratch, read, saved } = await setUp(t)
  const jsonl = saved('a.jsonl', line('one'))
  const { sets } = await read(jsonl, { validation: saved('b.csv', 'text\ntwo') })
  t.is(sets[0]?.path, jsonl)
  t.is(readFileSync(sets[1]?.path ?? '', 'utf8'), line('two'))
  scratch.remove()
  t.deepEqual(readdirSync(scratch.parent), [])
})

test('an unknown layout points to --columns, whose mistakes are refused', async (t) => {
  const { read, saved } = await setUp(t)
  const file = saved('a.csv', 'Question;Context;Answer\nHi;Sea;Arr')
  const error = await t.throwsAsync(read(file), { instanceOf: UsageError, message: /: Question, Context, Answer$/ })
  const columns = /--columns (\S+)/.exec(error.hint)?.[1] ?? ''
  t.regex((await read(file, { columns })).warnings.join(), /a.csv: these keys are not used: Context/)
  await t.throwsAsync(read(file, { columns: `${columns},input=contxt` }), { message: /input=contxt: no example/ })
  await t.throwsAsync(read(file, { columns: 'question=instruction' }), { message: /use NAME=COLUMN/ })
  await t.throwsAsync(read(file, { columns, validation: '5%' }), { message: /hold out the only example/ })
})

test('the --columns that a refusal suggests reads the file', async (t) => {
  const { read, saved } = await setUp(t)
  const user = { role: 'user', content: 'Hi' }
  const assistant = { role: 'assistant', content: 'Arr' }
  const messages = [user, assistant]
  const briefed = [{ role: 'system', content: 'Be brief' }, ...messages]
  const cases: Array<[row: object, expected: object]> = [
    [{ prompt: 'Hi', chosen: messages, rejected: [user], messages: briefed }, { messages }],
    [{ prompt: [user], chosen: [assistant], rejected: [user] }, { messages }],
    [{ question: 'Hi', chosen: 'Arr', rejected: 'No' }, { messages }],
    [{ chosen: 'Arr', rejected: 'No' }, { text: 'Arr' }],
    [{ messages, Video_URL: 'a.mp4' }, { messages }],
    [{ messages, label: 'false' }, { messages }],
    [{ messages, tools: 'hammer' }, { messages }],
    [{ messages: briefed, system: 'billing' }, { messages: briefed }]
  ]
  for (const [row, expected] of cases) {
    const file = saved('a.jsonl', JSON.stringify(row))
    const { hint } = await t.throwsAsync(read(file), { instanceOf: UsageError })
    const { sets } = await read(file, { columns: hint.split('--columns ').slice(1).join() })
    t.deepEqual(JSON.parse(readFileSync(sets[0]?.path ?? '', 'utf8')), expected)
  }
  const file = saved('a.jsonl', JSON.stringify({ question: 'Hi', answer: 'Arr', text: 'x' }))
  t.regex((await read(file)).warnings.join(), /not used: question, answer; only "text" .* --columns /)
  await t.throwsAsync(read(file, { columns: 'anser=' }), { message: /anser=: no example .* has such a column$/ })
})
