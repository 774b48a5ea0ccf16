/**
 * Opens the node and the projects of Bea, a user of release 0.9.0. In `project/`, the results of her jobs `first` and
 * `second` were applied, each with a `model.bin` of 64 MiB. In `training/`, a job without flags for fault tolerance had
 * saved a checkpoint when she stopped her node. Its provider never returns.
 */
import { globSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { STOP_MS } from '../../../../protocol/limits.ts'
import { unpackResults } from '../../../jobs/_released.ts'
import { filesIn, Lab, shortened, turnBackDate } from './_lab.ts'

const modelOf = (job: string): string => shortened(`${job.padEnd(7)}\n`.repeat(8 << 20))

test.before(turnBackDate)

test.serial('applied results of 0.9.0 are undone in turn, and each gets its large file back', async (t) => {
  const dir = await unpackResults(t)
  const lab = await Lab.in(t, dir)
  await lab.start('bea')
  const project = join(dir, 'project')
  const program = { 'train.py': shortened(readFileSync(join(project, 'train.py'))) }
  const first = modelOf('first')
  const second = modelOf('second')
  const afterFirst = { ...program, 'model.bin': first, 'score.txt': 'first\n', 'first.log': 'done\n' }

  await lab.ok('bea', 'project', 'job', 'apply', 'second', '--undo')
  t.deepEqual(filesIn(project), afterFirst)
  await lab.ok('bea', 'project', 'job', 'apply', 'first', '--undo')
  t.deepEqual(filesIn(project), {
    ...program,
    'model.bin': 'my own weights\n',
    'score.txt': 'untrained\n',
    'old.txt': 'scratch\n'
  })
  const models = globSync(join(project, 'swarm-results', '*', 'olga', 'model.bin')).sort()
  t.deepEqual(
    models.map((file) => shortened(readFileSync(file))),
    [first, second]
  )

  await lab.ok('bea', 'project', 'job', 'apply', 'first', '--yes')
  t.deepEqual(filesIn(project), afterFirst)
})

test.serial('the default backup of 0.9.0 becomes the result of a job whose provider is lost', async (t) => {
  const dir = await unpackResults(t)
  const lab = await Lab.in(t, dir)
  const bea = await lab.start('bea')
  const { job } = bea.node.jobs().find(({ name }) => name === 'training')!
  await bea.call(`POST /v1/jobs/${job}/stop`)
  bea.skip(STOP_MS)
  const { code, stderr } = await lab.swarm('bea', 'training', 'job', 'wait', 'training')
  t.is(code, 124, stderr)
  t.regex(stderr, /these files are its last backup/)
  const out = join(dir, 'training', 'out')
  t.deepEqual(filesIn(out), {
    'model.bin': shortened('weights 20\n'.repeat(300_000)),
    'state.json': '{"step": 20}',
    'sparse.bin': shortened(`${'head'.padEnd(8 << 20, '\0')}tail`)
  })
  t.is(readlinkSync(join(out, 'last')), 'model.bin')
})
