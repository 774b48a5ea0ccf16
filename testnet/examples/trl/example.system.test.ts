/** Runs the example with the code of `npm run example`. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { NEEDS, PATIENT_FLAGS, test as it } from '../../local/_stage.ts'
import { runExample } from '../runner/run.ts'
import { example } from './example.ts'

it(`${NEEDS} TRL's DPO learns on two providers what one process learns, and GRPO raises the reward`, async (t) => {
  t.timeout(1_800_000)
  const dir = mkdtempSync(join(tmpdir(), 'swarm-trl-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const lines: string[] = []
  const { ok, reason } = await runExample({
    name: 'trl',
    example,
    folder: import.meta.dirname,
    dir: join(dir, 'run'),
    output: join(dir, 'output'),
    runFlags: PATIENT_FLAGS,
    onEvent: ({ text }) => void lines.push(text)
  })
  t.true(ok, `${reason}\n${lines.slice(-40).join('\n')}`)
})
