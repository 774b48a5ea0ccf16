import test from 'ava'
import { UsageError } from '../../command/errors.ts'
import { readSubmission } from './submission.ts'

const needsOf = (flags: object) =>
  readSubmission({ workingDir: import.meta.dirname, ...flags }, ['ls'], {}, false).needs

test('--min-driver, --min-cuda and --min-compute belong to the GPUs that a job asks for', (t) => {
  const flags = { minDriver: '580.65.06', minCuda: '13.0', minCompute: '8.0' }
  t.like(needsOf({ gpus: 'A100', ...flags }).gpus, { models: ['a100'], ...flags })
  t.false('minDriver' in (needsOf({ gpus: 'A100' }).gpus ?? {}), 'then the requirements decide')
})

test('a job without GPUs cannot ask for a driver, but may say that any will do', (t) => {
  t.throws(() => needsOf({ minCuda: '13.0' }), { instanceOf: UsageError, message: /^--min-cuda applies to GPUs/ })
  t.is(needsOf({ minDriver: '0' }).gpus, undefined)
  t.throws(() => needsOf({ gpus: '1', minDriver: 'R580' }), {
    instanceOf: UsageError,
    message: /^--min-driver: 'R580' is not accepted; use a version/
  })
})

test('--replace-slow needs a job that may start again', (t) => {
  const submit = (flags: object) =>
    readSubmission({ workingDir: import.meta.dirname, replaceSlow: true, nodes: '2', ...flags }, ['ls'], {}, false)
  t.true(submit({ minNodes: '2' }).replaceSlow)
  t.throws(() => submit({}), { instanceOf: UsageError, message: /^--replace-slow restarts the program/ })
})

test('--max-cost limits a job to its currency, and takes no credits', (t) => {
  const submit = (flags: object) => readSubmission({ workingDir: import.meta.dirname, ...flags }, ['ls'], {}, false)
  t.like(submit({ maxCost: '5USD' }), { maxCostMicro: 5_000_000, needs: { limitUnit: 'USD' } })
  t.throws(() => submit({ maxCost: '5' }), { message: /amount of money/ })
  t.throws(() => submit({ maxCost: '5USD', maxPrice: '1EUR' }), { message: /price limit is in EUR/ })
})
