/** The tokens and masks of the fine-tuning program, for every chat template in TRL's package. */
import ava, { type ExecutionContext } from 'ava'
import { unavailableReason } from '../../node/machine/privileged/_lab.ts'
import type { Ranks } from '../sync/ranks.ts'
import { callPython, openRanks } from './lab.ts'

/** By template and case: "as TRL", "as the template", "refused: …" or "wrong: …". */
type Verdicts = Record<string, Record<string, string>>

const noSandbox = await unavailableReason()
let opened: Promise<Ranks> | undefined
ava.after.always(async () => (await opened)?.[Symbol.dispose]())

function test(title: string, run: (t: ExecutionContext) => Promise<void>): void {
  if (noSandbox) ava.serial.skip(`[${noSandbox}] ${title}`, run)
  else ava.serial(title, run)
}

async function call<T>(module: string, name: string, ...args: unknown[]): Promise<T> {
  opened ??= openRanks()
  return await callPython<T>(await opened, module, name, args)
}

/** Fails if a verdict is wrong. Returns the number of templates that are right, by case. */
async function survey(t: ExecutionContext, isKnown: boolean): Promise<Record<string, number>> {
  const verdicts = await call<Verdicts>('template_survey', 'survey', isKnown)
  const rows = Object.entries(verdicts).flatMap(([template, cases]) =>
    Object.entries(cases).map(([name, verdict]) => ({ template, name, verdict }))
  )
  t.deepEqual(
    rows.filter(({ verdict }) => verdict.startsWith('wrong')),
    []
  )
  const right: Record<string, number> = {}
  for (const [name, ofCase] of Map.groupBy(rows, (row) => row.name)) {
    const count = (start: string): number => ofCase.filter(({ verdict }) => verdict.startsWith(start)).length
    t.log(
      `${name}: ${count('as TRL')} as TRL, ${count('as the template')} as the template, ${count('refused')} refused`
    )
    right[name] = count('as ')
  }
  return right
}

test('no template is wrong, and whatever TRL gets right has its tokens and masks', async (t) => {
  t.like(await survey(t, true), { plain: 114, developer: 112, 'multi-turn': 114, reasoning: 62, 'tool result': 84 })
})

test('no template is wrong after an edit that makes it unknown to TRL', async (t) => {
  t.like(await survey(t, false), { plain: 104, 'multi-turn': 104, reasoning: 50, 'tool result': 74 })
})

const question = { role: 'user', content: 'Q' }
const chat = (answer: object, more = {}) => ({ messages: [question, { role: 'assistant', ...answer }], ...more })

test('reasoning is learned once in each of its forms, and a mention of its tag is content', async (t) => {
  const reasoned = /⟦<think>\nR\n<\/think>\n\nA<\|im_end\|>\n⟧$/
  const rows: Array<[string, object, RegExp]> = [
    ['qwen3.jinja', chat({ content: 'A', thinking: 'R' }), reasoned],
    ['qwen3.jinja', chat({ content: '<think>R</think>A' }), reasoned],
    ['qwen3.jinja', chat({ content: 'R\n</think>\n\nA' }), reasoned],
    ['qwen3.jinja', chat({ content: '<think>R</think>A', reasoning_content: 'R' }), reasoned],
    ['qwen3.jinja', chat({ content: 'Cut at </think> now' }), /⟦<think>\n\n<\/think>\n\nCut at <\/think> now</],
    ['gptoss.jinja', chat({ content: 'Use <think> and </think>' }), /⟦<\|channel\|>final<\|message\|>Use <think> and/],
    ['llama3_2.jinja', chat({ content: '<think>R</think>A' }), /⟦<think>R<\/think>A</],
    ['qwen3.jinja', chat({ content: '<think>R' }), /^error: an answer opens <think> and does not close it/],
    [
      'smollm3.jinja',
      chat({ content: '<think>R</think>A' }, { chat_template_kwargs: { enable_thinking: false } }),
      /^error: it has reasoning, but sets enable_thinking to false/
    ],
    [
      "{% for m in messages %}{{ '<think></think>' if m.role == 'assistant' }}{{ m.content }}</s>{% endfor %}",
      chat({ content: '<think>R</think>A' }),
      /^error: the template adds a reasoning/
    ]
  ]
  const shown = await call<string[]>(
    'template_quirks',
    'show',
    rows.map((row) => row.slice(0, 2))
  )
  for (const [at, [, , expected]] of rows.entries()) t.regex(shown[at] ?? '', expected)
})

test('an unknown template may end the previous message differently, but not stop before a tool call', async (t) => {
  const lastDiffers = "{% for m in messages %}{{ m.content }}{{ ' ' if not loop.last }}</s>{% endfor %}"
  const stopsEarly =
    '{% for m in messages %}{{ m.content }}</s>{% for c in m.tool_calls %}{{ c.function | tojson }}</s>{% endfor %}{% endfor %}'
  const [continued, refused = ''] = await call<string[]>('template_quirks', 'show', [
    [lastDiffers, chat({ content: 'A' })],
    [stopsEarly, chat({ content: 'A', tool_calls: [{ function: { name: 'f', arguments: '{}' } }] })]
  ])
  t.is(continued, 'Q</s>⟦A</s>⟧')
  t.regex(refused, /^error: the template leaves out the tool calls/)
})

test('a history that an engine would not send gets a warning, and a row per answer has the exact prompts', async (t) => {
  const found = await call<Record<string, string>>('template_quirks', 'histories')
  t.like(found, { qwen3: 'warns', qwen3_5_think: 'warns', qwen2_5: 'exact', llama3_2: 'exact', glm4_7: 'exact' })
  t.deepEqual(new Set(Object.values(found)), new Set(['warns', 'exact']))
})

test('a greeting after the system prompt is learned, and text that a template moves behind a tool result is refused', async (t) => {
  const answer = { role: 'assistant', content: 'A' }
  const calling = { role: 'assistant', content: 'Wait', tool_calls: [{ function: { name: 'f', arguments: '{}' } }] }
  const [greeted = '', moved = ''] = await call<string[]>('template_quirks', 'show', [
    [
      'qwen3_5_think.jinja',
      { messages: [{ role: 'system', content: 'S' }, { ...answer, content: 'Hi' }, question, answer] }
    ],
    ['gemma4_v5.jinja', { messages: [question, calling, { role: 'tool', content: '4' }, answer] }]
  ])
  t.regex(greeted, /⟦[^⟧]*Hi[^⟧]*⟧.*⟦[^⟧]*A[^⟧]*⟧$/s)
  t.regex(moved, /^error: the template leaves out the content/)
})

test('a tool result that has its tags already gets no second pair', async (t) => {
  const withResult = (content: string): unknown[] => [
    'qwen3.jinja',
    { messages: [question, { role: 'tool', content }, { role: 'assistant', content: 'A' }] }
  ]
  const cases = [withResult('<tool_response>\n4\n</tool_response>'), withResult('4')]
  const [tagged, plain] = await call<string[]>('template_quirks', 'show', cases)
  t.is(tagged, plain)
})

test('SentencePiece adds no space to an answer or a completion', async (t) => {
  const template = '{% for m in messages %}{{ m.content }}</s>\n{% endfor %}'
  const messages = ['a', 'b', 'c', 'd'].map((content, at) => ({ role: at % 2 === 0 ? 'user' : 'assistant', content }))
  t.deepEqual(
    await call('template_quirks', 'sentencepiece_tokens', template, [{ messages }, { prompt: 'a:', completion: 'b' }]),
    ['▁a</s>\nB</S>\nc</s>\nD</S>\n', '▁a:B</S>']
  )
})

test('ten times the conversations take about ten times the CPU time, and no more memory', async (t) => {
  type Cost = { seconds: number; tokens: number; peakMib: number }
  const [, few, many] = await call<[Cost, Cost, Cost]>('preparation_cost', 'measure', [2, 500, 5000])
  t.log(`${many.tokens} tokens took ${(many.seconds / few.seconds).toFixed(1)} times as long as ${few.tokens}`)
  // Quadratic work would take 100 times as long.
  t.true(many.seconds < 30 * few.seconds)
  // As Python lists, the tokens and labels would take 16 bytes each.
  t.true((many.peakMib - few.peakMib) * 2 ** 20 < many.tokens, `${few.peakMib} and ${many.peakMib} MiB`)
})
