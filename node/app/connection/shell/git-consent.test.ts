import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { commitFiles } from '../../../files/archive/git/_repository.ts'
import type { Invocation } from '../../command/command.ts'
import { changeAnswers } from '../../submit/shell/consent.ts'
import { GIT_HISTORY, withMissing } from '../../submit/shell/missing.ts'
import { missingRepository } from '../../submit/shell/repository.ts'
import { plainSink } from '../../terminal/output.ts'
import { type ConsentFlags, decide, type Destination } from './decide.ts'

test('the commit and its history each need their own yes', async (t) => {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-git-consent-')))
  t.teardown(() => rmSync(dir, { recursive: true }))
  commitFiles(dir, { 'train.py': '' })
  const project = { dir, root: dir, fields: {}, command: ['true'], env: {} }
  const finding = { project, missing: await missingRepository(project) }
  const invocation = { flags: {}, env: {}, output: { err: plainSink(() => {}) } }
  const route = (body: object) => ({ $get: async () => Response.json(body) })
  const people = { ...route({ friends: [] }), tokens: route({ tokens: [] }) }
  const client = { privacy: route({ only: 'anyone' }), people, status: route({ network: 'lab' }) }
  const destination = { client, node: { dataDir: dir, config: {} } } as unknown as Destination
  const audience = { host: '', network: 'lab', names: ['anyone'] }
  const sentAfterYesTo = async (...names: string[]): Promise<object> => {
    await changeAnswers(dir, () =>
      names.map((name) => ({ project: dir, audience, kind: 'repository', name, isAllowed: true }))
    )
    const [job] = await decide(invocation as unknown as Invocation<ConsentFlags>, destination, [finding])
    return withMissing({}, job?.missing ?? [])
  }
  t.deepEqual(await sentAfterYesTo(), {})
  t.deepEqual(await sentAfterYesTo(GIT_HISTORY), {})
  t.deepEqual(await sentAfterYesTo('.git'), { repository: true })
  // That stored yes was to the commits since the last tag.
  t.deepEqual(await sentAfterYesTo('.git', '.git/history'), { repository: true })
  t.deepEqual(await sentAfterYesTo('.git', GIT_HISTORY), { repository: true, gitHistory: true })
})
