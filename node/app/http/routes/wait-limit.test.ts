import { mock } from 'node:test'
import test, { type ExecutionContext } from 'ava'
import { createNodeDouble } from '../_node-double.ts'
import { JOB } from '../_samples.ts'
import { WaitLimit } from './wait-limit.ts'

function outage(t: ExecutionContext) {
  let now = 0
  mock.timers.enable({ apis: ['setInterval'] })
  mock.method(Date, 'now', () => now)
  t.teardown(() => mock.reset())
  const node = createNodeDouble()
  node.change({ phase: 'running', unreachableSinceAt: 0 })
  const limit = new WaitLimit(node)
  const errors: string[] = []
  const wait = (minutes: number): void => {
    using _ = limit.watch(JOB, ({ message }) => void errors.push(message))
    for (let second = 0; second < minutes * 60; second++) {
      now += 1000
      mock.timers.tick(1000)
    }
  }
  return { node, limit, errors, wait, sleep: (hours: number) => (now += hours * 3_600_000) }
}

test.serial('short waits add up to ten minutes, and the job is left alone', (t) => {
  const { node, errors, wait } = outage(t)
  for (let request = 0; request < 19; request++) wait(0.5)
  t.is(errors.length, 0)
  wait(1)
  t.regex(errors[0] ?? '', new RegExp(`${JOB} has been unreachable for 10 min; .* may continue`))
  t.deepEqual(node.calls, [])
})

test.serial('a machine that wakes gets ten minutes to reconnect', (t) => {
  const { errors, wait, sleep } = outage(t)
  wait(9)
  sleep(14)
  wait(9.5)
  t.is(errors.length, 0)
  wait(1)
  t.regex(errors[0] ?? '', /unreachable for 14 h 19 min/)
})

test.serial('each outage counts from zero, and a job that is back has no limit', (t) => {
  const { node, limit, errors, wait } = outage(t)
  wait(9)
  node.change({ unreachableSinceAt: Date.now() })
  wait(9)
  t.is(errors.length, 0)
  wait(2)
  t.not(errors.splice(0).length, 0)
  node.change({ unreachableSinceAt: undefined })
  t.is(limit.errorOf(JOB), undefined)
  wait(60)
  t.is(errors.length, 0)
})

test.serial('a restartable job gets half an hour more to find another provider', (t) => {
  const { node, errors, wait } = outage(t)
  node.change({ mayRestart: true })
  wait(39.5)
  t.is(errors.length, 0)
  wait(1)
  t.not(errors.length, 0)
})
