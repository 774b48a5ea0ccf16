import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { inputDigests, outdatedEnvironment, type Session } from './session.ts'

test('a change to an included requirements file outdates the environment', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-dev-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'requirements.txt'), 'tqdm\n-r base.txt # shared\n')
  writeFileSync(join(dir, 'base.txt'), '--constraint=pins.txt\n-r requirements.txt\n')
  writeFileSync(join(dir, 'pins.txt'), 'numpy<2\n')
  const session = { dir, inputs: inputDigests([join(dir, 'requirements.txt'), join(dir, 'uv.lock')]) } as Session
  t.is(outdatedEnvironment(session), undefined)
  writeFileSync(join(dir, 'pins.txt'), 'numpy>=2\n')
  t.regex(outdatedEnvironment(session) ?? '', /^pins\.txt changed/)
})
