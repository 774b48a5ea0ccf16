import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { Invocation } from '../../command/command.ts'
import { changeAnswers, isAllowed, readAnswers, silentNo } from '../../submit/shell/consent.ts'
import { plainSink } from '../../terminal/output.ts'
import { type ConsentFlags, decide, type Destination } from './decide.ts'

function place(t: ExecutionContext, isTerminal = false) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-decide-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const lines: string[] = []
  const err = { ...plainSink((text) => void lines.push(String(text))), isTerminal }
  const invocation = { flags: { yes: true }, env: {}, output: { err } }
  const path = { kind: 'path' as const, name: 'data' }
  const finding = {
    project: { dir, root: dir, fields: {}, command: ['true'], env: {} },
    missing: [{ ...path, label: 'data/', fields: { include: ['data'] } }]
  }
  const decided = async (client: object) =>
    await decide(
      invocation as unknown as Invocation<ConsentFlags>,
      { client, node: { dataDir: dir, config: {} } } as unknown as Destination,
      [finding]
    )
  const subject = { ...path, project: dir, audience: { host: '', network: 'lab', names: ['anyone'] } }
  return { dir, lines, decided, subject }
}

test('the hint needs no answer from the node', async (t) => {
  const { decided, lines } = place(t)
  t.deepEqual(await decided({}), [{ missing: [] }])
  t.regex(lines.join(), /add: --include data/)
})

test('silence is a no for an hour', async (t) => {
  const { dir, subject } = place(t)
  await changeAnswers(dir, () => [{ ...subject, ...silentNo() }])
  t.false(isAllowed(readAnswers(dir), subject))
  t.deepEqual(readAnswers(dir, Date.now() + 3_600_001), [])
})

test('a yes pins the audience of the job, and never widens it', async (t) => {
  const { dir, subject, decided } = place(t)
  await changeAnswers(dir, () => [{ ...subject, isAllowed: true }])
  const route = (body: object) => ({ $get: async () => Response.json(body) })
  const tokens = [{ id: 'a', mine: true }]
  const people = { ...route({ friends: [{ name: 'anna' }, { name: 'ben' }] }), tokens: route({ tokens }) }
  const status = route({ network: 'lab' })
  const pins = { friends: 'mine,anna,ben', anna: 'anna', mine: 'mine', attested: undefined, anyone: undefined }
  for (const [only, pinned] of Object.entries(pins)) {
    const jobs = await decided({ privacy: route({ only }), people, status })
    t.is(jobs[0]?.only, pinned)
    t.is(jobs[0]?.withinSetting, pinned === undefined ? undefined : true)
  }
  tokens.push({ id: 'b', mine: false })
  t.like(await decided({ privacy: route({ only: 'friends' }), people, status }), [{ only: 'friends' }])
})

test('everyone in a private network is your lab in a terminal, and anyone in a log', async (t) => {
  const printed = async (isTerminal: boolean, networkMark?: string): Promise<string> => {
    const { dir, subject, decided, lines } = place(t, isTerminal)
    const audience = { ...subject.audience, network: networkMark === undefined ? 'lab' : `lab@${networkMark}` }
    await changeAnswers(dir, () => [{ ...subject, audience, isAllowed: true }])
    const route = (body: object) => ({ $get: async () => Response.json(body) })
    const people = { ...route({ friends: [] }), tokens: route({ tokens: [] }) }
    await decided({ privacy: route({ only: 'anyone' }), people, status: route({ network: 'lab', networkMark }) })
    return lines.join('')
  }
  t.regex(await printed(true, '1f3a'), /^also sending to your lab: data/)
  t.regex(await printed(true), /^also sending to anyone: data/)
  t.is(await printed(false, '1f3a'), 'also sending to anyone: data/; see `swarm consent`\n')
})
