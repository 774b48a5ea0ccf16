import { duplexPair } from 'node:stream'
import test from 'ava'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import type { PortTarget } from '../../job.ts'
import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import { NOTEBOOK_PORT, openNotebook } from './notebook.ts'

const view = { job: 'j-0123456789abcdef', name: 'notebook', phase: 'running' as const }
const files = { env: async () => ({ SWARM_NOTEBOOK_TOKEN: 'secret' }) }
const notListening = new NodeError(NodeErrorCode.noPort, 'nothing listens', {
  cause: new TransferError(TransferErrorCode.gone, 'nothing listens')
})

test('the page gets the token from the node, once JupyterLab listens', async (t) => {
  const asked: PortTarget[] = []
  const open = async (_: string, target: PortTarget) => {
    asked.push(target)
    if (asked.length < 3) throw notListening
    return duplexPair()[0]
  }
  const { headers, connect, close } = await openNotebook(view, { open }, files)
  t.deepEqual(headers, { authorization: 'token secret' })
  await connect()
  t.deepEqual(
    asked.map(({ port }) => port),
    [NOTEBOOK_PORT, NOTEBOOK_PORT, NOTEBOOK_PORT, NOTEBOOK_PORT]
  )
  await close()
  t.true(asked.at(-1)?.signal?.aborted)
})

test('a provider that is silent for a while does not end the wait, because the notebook may go on elsewhere', async (t) => {
  const silent = new NodeError(NodeErrorCode.noPort, 'no connection to oak', { cause: new Error('it is silent') })
  let tries = 0
  const open = async () => {
    if (++tries < 3) throw silent
    return duplexPair()[0]
  }
  await openNotebook(view, { open }, files)
  t.is(tries, 3)
})

test('a provider that lets nobody in is reported at once, and so are jobs that are no notebooks or have ended', async (t) => {
  let tries = 0
  const open = async () => {
    tries++
    throw new NodeError(NodeErrorCode.noPort, 'alice does not let requesters in', {
      cause: new TransferError(TransferErrorCode.noAttach, '')
    })
  }
  await t.throwsAsync(openNotebook(view, { open }, files), { message: /does not let/ })
  t.is(tries, 1)
  const noEnv = { env: async () => ({}) }
  await t.throwsAsync(openNotebook(view, { open }, noEnv), { message: /is not a notebook/ })
  await t.throwsAsync(openNotebook({ ...view, phase: 'ended' }, { open }, files), { code: 'ERR_JOB_NOT_RUNNING' })
})
