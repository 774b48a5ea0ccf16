/** Runs the example with the code of `npm run example`. Skipped where no hub answers. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { hubUnavailableReason } from '../../../node/files/models/_public-hub.ts'
import { NEEDS, test as it } from '../../local/_stage.ts'
import { runExample } from '../runner/run.ts'
import { example, MODEL } from './example.ts'

const noHub = NEEDS.includes(':') ? '' : await hubUnavailableReason(MODEL)
const withModel = NEEDS.includes(':') || noHub !== '' ? test.skip : it

withModel(`${NEEDS}${noHub} a split engine answers with an adapter from a split training`, async (t) => {
  t.timeout(1_800_000)
  const dir = mkdtempSync(join(tmpdir(), 'swarm-large-model-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const lines: string[] = []
  const { ok, reason } = await runExample({
    name: 'large-model',
    example,
    folder: import.meta.dirname,
    dir: join(dir, 'run'),
    output: join(dir, 'output'),
    onEvent: ({ text }) => void lines.push(text)
  })
  t.true(ok, `${reason}\n${lines.slice(-40).join('\n')}`)
})
