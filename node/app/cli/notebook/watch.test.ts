import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import picocolors from 'picocolors'
import { apiClient } from '../../http/client.ts'
import { JOB } from '../../http/_samples.ts'
import { socketPath } from '../../http/socket.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { serveDouble } from '../_harness.ts'
import { MEMBERS } from '../_play.ts'
import type { Sink } from '../../terminal/output.ts'
import { createSteps } from '../../format/steps.ts'
import { watchNotebook } from './watch.ts'

function sinkOf(): Sink & { text: string } {
  const sink = {
    text: '',
    write: (more: string | Uint8Array) => void (sink.text += String(more)),
    line: (line = '') => void (sink.text += `${line}\n`),
    colors: picocolors.createColors(false),
    isTerminal: false,
    width: 80
  }
  return sink
}

test('if a provider is lost before JupyterLab listens, the address comes from the next attempt, and nothing is stopped', async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'swarm-notebook-'))
  t.teardown(() => rmSync(dataDir, { recursive: true }))
  const node = await serveDouble(t, dataDir)
  const working = node.notebook
  const start = (attempt: number): void => {
    node.change({ phase: 'running', attempt, startedAt: Date.now(), members: MEMBERS })
    node.push({ event: 'job:started', attempt })
  }
  node.notebook = async () => {
    node.notebook = working
    start(2)
    throw new NodeError(NodeErrorCode.noPort, 'no connection to oak')
  }
  const out = sinkOf()
  const err = sinkOf()
  const options = {
    client: apiClient(socketPath(dataDir)),
    output: { json: false, out, err },
    steps: createSteps(err, Date.now()),
    job: JOB,
    left: new AbortController().signal,
    sinceAt: 0,
    asks: false
  }
  start(1)
  t.is(await watchNotebook(options, { browser: false, leaves: true }), 0, err.text)
  t.regex(out.text, /^http:\/\/127\.0\.0\.1:\d+\/\?key=[\w-]+\n$/)
  t.false(node.calls.some(([name]) => name === 'stop'))
})
