import test from 'ava'
import { INSTALLED_IN } from '../../../core/installation.ts'
import { plainSink } from '../../terminal/output.ts'
import { makePlace, serveDouble } from '../_harness.ts'
import { deadlineOf } from '../own-node/drain.ts'
import { restartNode } from './restart.ts'

test('--drain gives the node its --deadline, and waits for the restart', async (t) => {
  const { dataDir, env } = makePlace(t)
  const node = await serveDouble(t, dataDir, async (): Promise<void> => {
    node.state.status.startedAt += 1
  })
  node.state.status.pid = process.pid
  node.state.status.installed = { folder: INSTALLED_IN, running: '1.0.0', newer: '1.1.0' }
  const sink = plainSink(() => {})
  const output = { json: false, out: sink, err: sink }
  const flags = { drain: true, deadline: '2m' } as const
  const ended = await restartNode({ flags, env, args: [], output, command: undefined as never }, deadlineOf(flags))
  t.deepEqual(ended, { exitCode: 0, node: { running: true, restarted: true } })
  t.deepEqual(
    node.calls.find(([name]) => name === 'drain'),
    ['drain', { deadlineMs: 120_000 }]
  )
})
