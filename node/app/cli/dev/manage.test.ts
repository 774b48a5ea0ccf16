import test from 'ava'
import { ExitCode } from '../../command/exit-codes.ts'
import { JOB, jobOf, OTHER } from '../../http/_samples.ts'
import { plainSink } from '../../terminal/output.ts'
import { makePlace, serveDouble } from '../_harness.ts'
import { saveSession } from '../dev-sync/session.ts'
import { stopSession } from './manage.ts'
import { type DevFlags, sessionNameOf } from './start.ts'

test('stopping a session that waits for a restart fails if its files are lost', async (t) => {
  const { dataDir, workDir, env } = makePlace(t)
  const node = await serveDouble(t, dataDir)
  const flags = { name: 'work' } as DevFlags
  const session = {
    job: JOB,
    name: sessionNameOf(flags),
    dir: workDir,
    without: [],
    hasImage: false,
    flags: {},
    inputs: {}
  }
  saveSession({ dataDir, socket: '' }, session)
  const { startedAt: _, ...waiting } = jobOf({ phase: 'waiting' })
  node.state.jobs.set(JOB, waiting)
  const provider = { peer: OTHER, name: 'bert' }
  const outcome = { cause: 'stopped' as const, exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] }
  node.stop = async () => node.change({ phase: 'ended', outcome, lastRanOn: [provider] }, JOB)
  const providers = [{ ...provider, folder: '', sizeBytes: 0, missing: true, reason: 'lost' }]
  node.state.result = { job: JOB, outcome, output: workDir, log: '', providers }
  const sink = plainSink(() => {})
  const output = { json: false, out: sink, err: sink }
  t.is(await stopSession({ flags, env, args: [], output, command: undefined as never }), ExitCode.badResult)
})
