import test from 'ava'
import { parse } from 'yaml'
import { parseSetting } from '../../core/config/setting.ts'
import { parseEnvFile } from '../../core/disk/env-file.ts'
import { decodeNetworkInvitation, encodeNetworkInvitation } from '../../core/networks/invitation.ts'
import { SECRET_BYTES } from '../../core/state/secrets-file.ts'
import { pastedJson, pastedLines } from '../../core/text/pasted.ts'

test('an invitation is read as chats and mails pass it on', (t) => {
  const text = encodeNetworkInvitation({ name: 'my-lab', secret: Buffer.alloc(SECRET_BYTES, 7), addresses: [] })
  const a = text.slice(0, 30)
  const b = text.slice(30)
  const forms = [
    `\u202a${text}\u202c`,
    `${a}\u200b${b}`,
    `${a}\u00ad${b}`,
    `> ${a}\r\n> ${b}\r\n`,
    `“${text}”.`,
    `<${text}>`
  ]
  for (const pasted of [...forms, `\`${text}\``, `\ufeff${text}\u00a0`, text.replace('-', '\u2011')])
    t.deepEqual(decodeNetworkInvitation(pasted), decodeNetworkInvitation(text), JSON.stringify(pasted))
  t.is(parseSetting('offer', '\u200efalse\r', 'offer'), false)
})

test('pasted YAML, JSON and env files read like clean ones', (t) => {
  const yaml =
    '\u200bname:\u00a0“a b”\u00a0# x\r\nenv:\n\u00a0\u00a0K\u200b: 1\u200e\ncommand: [“python”,\u00a0‘a.py’]\n'
  t.deepEqual(parse(pastedLines(yaml)), { name: 'a b', env: { K: 1 }, command: ['python', 'a.py'] })
  t.deepEqual(JSON.parse(pastedJson('{\n\u00a0\u00a0“a”:\u200b "“b”"}')), { a: '“b”' })
  t.deepEqual(parse(pastedLines('```yaml\r\nnodes: 2\r\n```\r\n')), { nodes: 2 })
  const entries = parseEnvFile('\u200bA=hf_\u200bx\u202c\r\nexport\u00a0B=\u00a0“b c”\n', 'f')
  t.deepEqual(
    entries.map(({ name, value }) => [name, value]),
    [
      ['A', 'hf_x'],
      ['B', 'b c']
    ]
  )
})

test("the user's own text stays as it is", (t) => {
  const values = [
    '👩\u200d🔬',
    'می\u200cخواهم',
    '10\u00a0km',
    'he said “hi”',
    '“a” and “b”',
    '"a\u200bb\u00a0"',
    '"a\u00a0#1"'
  ]
  for (const line of values.flatMap((value) => [`k: ${value}`, `K=${value}`])) t.is(pastedLines(line), line)
  const block = 'prompt: |\n  “Hello”\n  [“a”]\n'
  t.is(pastedLines(block), block)
})
