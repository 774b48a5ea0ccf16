import test from 'ava'
import { TransferError, TransferErrorCode } from './errors.ts'
import { requestLockFile, lockResponse } from './lock.ts'
import { JOB, refuseAll, startNetwork } from './_network.ts'

test('the answer is the lock, "not yet" or "never"', async (t) => {
  t.deepEqual(await lockResponse(Promise.resolve('x==1')), { lock: 'x==1' })
  await t.throwsAsync(lockResponse(undefined), { code: TransferErrorCode.gone })
  await t.throwsAsync(lockResponse(Promise.reject(new Error('no such package'))), {
    code: TransferErrorCode.failed,
    message: 'no such package'
  })
})

test('the lock is asked for again until there is one or it has failed', async (t) => {
  const answers: Array<() => unknown> = [
    () => new TransferError(TransferErrorCode.refused, 'the Commit has not arrived there yet'),
    () => new TransferError(TransferErrorCode.gone, 'not yet'),
    () => new Error('no route'),
    () => ({ lock: 'x==1' })
  ]
  const ask = async (): Promise<unknown> => {
    const answer = answers.shift()?.()
    if (answer instanceof Error) throw answer
    return answer
  }
  t.is(await requestLockFile(ask, AbortSignal.timeout(10_000)), 'x==1')
  const failed = async (): Promise<unknown> => {
    throw new TransferError(TransferErrorCode.failed, 'no such package')
  }
  await t.throwsAsync(requestLockFile(failed, AbortSignal.timeout(10_000)), { message: 'no such package' })
  await t.throwsAsync(
    requestLockFile(async () => ({}), AbortSignal.timeout(10_000)),
    { code: TransferErrorCode.badRequest }
  )
  const left = new AbortController()
  const asking = requestLockFile(async () => {
    left.abort(new Error('the lease is over'))
    throw new TransferError(TransferErrorCode.gone, 'not yet')
  }, left.signal)
  await t.throwsAsync(asking, { message: 'the lease is over' })
})

test('only members get the lock over a stream', async (t) => {
  const { client, servers } = await startNetwork(t, [
    { lock: Promise.resolve('x==1') },
    { lock: Promise.resolve('x==1'), access: refuseAll }
  ])
  const [open, closed] = servers.map(({ self }) => self) as [string, string]
  t.is(await client.fetchLock(open, JOB, 1, AbortSignal.timeout(10_000)), 'x==1')
  const given = new AbortController()
  const asking = client.fetchLock(closed, JOB, 1, given.signal)
  setImmediate(() => given.abort(new Error('given up')))
  await t.throwsAsync(asking)
})
