import test from 'ava'
import { JOB } from '../../../http/_samples.ts'
import { apiClient } from '../../../http/client.ts'
import { makePlace, serveDouble } from '../../_harness.ts'
import { findNode } from '../../../connection/connect.ts'
import { followJob } from './follow.ts'

test('the log of a running job is shown although the node has forgotten the event of its start', async (t) => {
  const { dataDir, env } = makePlace(t)
  const node = await serveDouble(t, dataDir)
  node.change({ phase: 'running', startedAt: Date.now() })
  node.appendLog('step 1\n', false)
  const shown = Promise.withResolvers<Uint8Array>()
  const left = new AbortController()
  const followed = followJob({
    client: apiClient((await findNode({}, env)).socket),
    job: JOB,
    sinceAt: 0,
    signal: left.signal,
    onEvent: () => {},
    onView: () => {},
    log: { write: shown.resolve, end: () => {} }
  }).catch(shown.reject)
  t.is(Buffer.from(await shown.promise).toString(), 'step 1\n')
  left.abort()
  await followed
})
