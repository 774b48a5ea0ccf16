import test from 'ava'
import { checkExamples } from './examples.ts'

const check = async (...lines: Array<object | string>) =>
  await checkExamples(
    Buffer.from(lines.map((line) => (typeof line === 'string' ? line : JSON.stringify(line))).join('\n'))
  )
const user = { role: 'user', content: 'Hi' }
const assistant = { role: 'assistant', content: 'Hello' }

test('conversations and pairs of prompt and completion are examples, and empty lines are not', async (t) => {
  const parts = { role: 'user', content: [{ type: 'text', text: 'Hi' }] }
  const calls = { role: 'assistant', tool_calls: [{ id: '1' }] }
  t.is(
    await check(
      { messages: [user, assistant] },
      '',
      { prompt: 'Hi', completion: 'Hello' },
      { messages: [parts, calls] },
      ''
    ),
    3
  )
})

for (const [line, message] of [
  ['{"messages"', /^line 2 is not valid JSON: \{"messages"$/],
  ['[]', /^line 2 is not a JSON object/],
  [{}, /^line 2 needs "messages"/],
  [{ messages: [] }, /^line 2 needs "messages"/],
  [
    { messages: [{ role: 'bot', content: '' }, assistant] },
    /^line 2 has an invalid message 1: its role is "bot"; use one of system/
  ],
  [{ messages: [user, { role: 'assistant' }] }, /^line 2 has an invalid message 2: its "content" is not a string/],
  [{ messages: [user] }, /^line 2 has no message with the role "assistant"/],
  [{ messages: [user, { ...assistant, weight: 0 }] }, /^line 2 has no message with the role "assistant"/]
] as const)
  test(`a wrong line is named: ${JSON.stringify(line)}`, async (t) => {
    t.regex(String(await check({ messages: [user, assistant] }, line)), message)
  })

test('files without text are refused', async (t) => {
  t.regex(String(await checkExamples(Buffer.alloc(0))), /no examples/)
  t.regex(String(await checkExamples(Buffer.from([0x7b, 0xff, 0x0a]))), /^line 1 is not UTF-8 text$/)
})
