import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { lifecycle } from './lifecycle.ts'
import type { NodeOutput } from './log-file.ts'

/** A node with one job of others, or without. Its `closed` is settled by the test. */
function setUp(t: ExecutionContext, { offering = true, isFile = false, leases = 0, servicesHang = false } = {}) {
  const closed = Promise.withResolvers<void>()
  const drained = Promise.withResolvers<boolean>()
  const closing = Promise.withResolvers<void>()
  const called: string[] = []
  const node = {
    ownerLink: { refused: new Promise(() => {}) },
    closed: closed.promise,
    jobs: () => [],
    provider: {
      view: () => ({
        settings: { offering },
        leases: Array.from({ length: leases }, () => ({ job: 'j', name: '', requester: 'anna' }))
      }),
      limitShutdown: () => {},
      drain: async () => await drained.promise
    },
    status: async () => ({ activeJobs: [], paidJobs: [], waitingJobs: [] }),
    close: async () => {
      called.push('close')
      closing.resolve()
      await closed.promise
    }
  }
  const output = { isFile, line: () => {} } as unknown as NodeOutput
  const goOn = async (): Promise<void> => void called.push('go on')
  const closeServices = async (): Promise<void> => {
    called.push('services')
    if (servicesHang) await closed.promise
  }
  const hooks = { detachFromTerminal: goOn, closeServices }
  const life = lifecycle(node as unknown as SwarmNode, output, hooks, { shutdownTimeout: 4000 })
  t.teardown(() => closed.resolve())
  return { life, called, closed, closing, drained }
}

test.serial('a node that fails while it drains has ended only when it is taken down', async (t) => {
  const { life, closed, drained } = setUp(t, { leases: 1 })
  process.emit('SIGINT')
  let hasEnded = false
  const ended = life.ended.finally(() => (hasEnded = true))
  drained.reject(new NodeError(NodeErrorCode.failed, 'no space left'))
  await yieldToEventLoop()
  t.false(hasEnded)
  closed.reject(new Error('no space left'))
  await t.throwsAsync(ended, { message: 'no space left' })
})

test.serial('without its terminal, a node goes on if it is offered, and ends if it has nothing to do', async (t) => {
  for (const [options, expected] of [
    [{ offering: true }, ['go on']],
    [{ offering: false }, ['services', 'close']],
    [{ offering: false, isFile: true }, []]
  ] as const) {
    const { life, called, closed } = setUp(t, options)
    process.emit('SIGHUP')
    await yieldToEventLoop()
    t.deepEqual(called, expected)
    closed.resolve()
    await life.ended
  }
})

test.serial('services close before their node, which does not wait for them beyond its deadline', async (t) => {
  const { life, called, closed, closing } = setUp(t, { servicesHang: true })
  process.emit('SIGTERM')
  process.emit('SIGTERM')
  await yieldToEventLoop()
  t.deepEqual(called, ['services'])
  await closing.promise
  closed.resolve()
  t.is(await life.ended, 0)
})
