/** Two ranks give the same answers on two providers as on one. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { buildEnvironment } from '../examples/runner/environment.ts'
import { NEEDS, Stage, test as it } from '../local/_stage.ts'

const PROGRAM = readFileSync(new URL('./fixtures/shared_training.py', import.meta.url), 'utf8')
const REQUIREMENTS = join(import.meta.dirname, '../examples/launchers/requirements.txt')
const ANSWER = 'answer {"best": 0.5, "shards": [1, 2]}'

it(`${NEEDS} each rank loads a sharded checkpoint and the Trainer's best model`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  await buildEnvironment(REQUIREMENTS)
  const stage = await Stage.up({ providers: 2, requesters: 1, memoryMib: 3000 })
  t.teardown(async () => await stage.down())
  for (const nodes of [1, 2]) {
    const output = stage.output()
    const files = ['--requirements', REQUIREMENTS, '--working-dir', stage.folder(PROGRAM), '--output', output]
    const command = ['torchrun', `--nproc-per-node=${2 / nodes}`, 'main.py']
    const args = ['run', `--nodes=${nodes}`, '--per-node', ...files, '--', ...command]
    const { code, stdout, stderr } = await stage.start(stage.requester, args).ended
    t.is(code, 0, stdout + stderr)
    t.deepEqual(stdout.match(/answer \{.*\}/g), [ANSWER, ANSWER])
    t.is(globSync(join(output, '*/out/sharded/*.distcp')).length, 2)
  }
})
