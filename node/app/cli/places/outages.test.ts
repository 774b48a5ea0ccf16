import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { deputyViewOf, mapRowOf, serviceViewOf } from '../../../deputies/_views.ts'
import type { DeputyView } from '../../../deputies/own/schema.ts'
import { NodeAnswerError } from '../../http/client.ts'
import { tableOf } from '../../format/table.ts'
import { plainSink } from '../../terminal/output.ts'
import { makePlace, serveDouble, swarm } from '../_harness.ts'
import { columnsOf } from '../job/list.ts'
import { deputyDouble, jobAt } from './_deputy-double.ts'
import { checkNotRunning } from '../../remote/deputy-submission.ts'
import { withDeputyTrail } from './trails.ts'

/** Runs commands on a node whose deputy's host is offline. */
async function check(
  t: ExecutionContext,
  deputy: DeputyView,
  table: Array<[command: string, code: number, says: RegExp]>
): Promise<void> {
  const { dataDir, workDir: cwd, env } = makePlace(t)
  writeFileSync(join(dataDir, 'deputy.json'), JSON.stringify({ deputy, untold: [] }))
  await serveDouble(t, dataDir)
  for (const [command, code, says] of table) {
    const ended = await swarm(command.split(' '), { cwd, env })
    t.regex(ended.stdout + ended.stderr, says, command)
    t.is(ended.code, code, command)
  }
}

test.serial('work that needs the work of an offline deputy says why it cannot stay here', async (t) => {
  const says = /gpubox does not respond, and this work cannot stay on this machine: it needs night.*\n.*submit it again/
  await check(t, deputyViewOf([jobAt(1, 'night')]), [['run -d --after night -- true', 120, says]])
})

test.serial('the service of an offline deputy is listed, and commands that change it name its host', async (t) => {
  await check(t, deputyViewOf([], {}, { services: { rows: [serviceViewOf('chat')], lacks: 'none' } }), [
    ['serve list', 0, /chat +gpubox \(.*\) +ready[^]*gpubox, the host of your deputy, does not respond/],
    ['serve --name chat -- true', 2, /chat runs on gpubox.*\n.*--on @deputy/],
    ['serve key remove carol', 120, /gpubox has not confirmed that carol is removed/]
  ])
})

test.serial('all lost work is listed, and the audit trail says that it is incomplete', async (t) => {
  const lost = [
    { kind: 'map', id: 'render', name: 'render', hasEnded: false },
    { kind: 'job', id: 'j-1', name: 'train', hasEnded: true }
  ] satisfies DeputyView['lost']
  await check(t, deputyViewOf([], { lost, deletedAt: 1 }), [
    ['deputy', 0, /lost +map render, unfinished\n +job train \(j-1\), not collected/],
    ['data where patients', 125, /gpubox and its audit trail were deleted by .*, so this answer is incomplete/]
  ])
})

test.serial('a dataset is unknown only if no audit trail was deleted', async (t) => {
  const unknown = Object.create(NodeAnswerError.prototype) as NodeAnswerError
  const trailWith = async (change: Partial<DeputyView>) =>
    await withDeputyTrail(
      await deputyDouble(t, deputyViewOf([], { report: undefined, ...change })),
      'a',
      unknown,
      false
    )
  t.is<unknown, unknown>(await trailWith({}).catch((error: unknown) => error), unknown)
  t.like(await trailWith({ deletedAt: 7 }), { deputy: { deletedAt: 7 } })
})

test.serial('--no-deputy is refused only while the deputy runs a workload of that name', async (t) => {
  const deputy = await deputyDouble(t, deputyViewOf([]))
  const rows = [
    { name: 'render', state: 'running', openedAt: 1 },
    { name: 'embed', state: 'completed', openedAt: 1 }
  ]
  Object.assign(deputy, { reported: () => ({ rows, lacks: 'none' }) })
  await t.throwsAsync(checkNotRunning(deputy, { kind: 'map', name: 'render' }), {
    message: /gpubox still runs the map render/
  })
  for (const name of ['embed', 'new']) await t.notThrowsAsync(checkNotRunning(deputy, { kind: 'map', name }))
})

for (const [deputy, heads] of [
  [{ host: 'anna' }, 'JOB NAME WHERE STATE SUBMITTED COMMAND'],
  [{ host: 'anna', seenAt: Date.now() - 8 * 3_600_000 }, 'JOB NAME WHERE STATE COMMAND']
] as const)
  test(`swarm ps fits 80 columns with ${heads}`, (t) => {
    const out = { ...plainSink(() => {}), isTerminal: true }
    const at = Date.now() - 9 * 60_000
    const job = jobAt(at, 'nowait', { command: ['python', 'train.py', '--epochs', '3'] })
    const progress = { done: 3, failed: 0, total: 3 }
    const study = { ...mapRowOf('search', at), kind: 'study', state: 'completed', progress } as const
    const rows = [job, study].map((row) => ({ ...row, deputy }))
    const lines = tableOf(out, rows, columnsOf(out, rows, true)).split('\n')
    t.is(lines[0]?.replaceAll(/ +/g, ' '), heads)
    t.deepEqual(
      lines.filter(({ length }) => length > 80),
      []
    )
  })
