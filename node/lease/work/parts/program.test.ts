import { PassThrough } from 'node:stream'
import test from 'ava'
import type { Effect } from '../../../../protocol/effects.ts'
import { Feature } from '../../../../protocol/fit/features.ts'
import type { Driver, DriverExit, DriverOptions } from '../../runtime/driver.ts'
import { epoch, JOB, lease } from '../_fakes.ts'
import type { LeaseFiles } from './files.ts'
import { LeaseProgram } from './program.ts'
import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'

const command = ['torchrun', 'train.py']

/** The program of rank 1. Its process is a double that succeeds at once. */
function testProgram(
  env: Record<string, string>,
  errors: Error[] = [],
  requester = 'asker',
  exit: Partial<DriverExit> = {},
  features: string[] = []
) {
  const done: string[] = []
  const driver: Driver = {
    pid: 1,
    exited: Promise.resolve({
      code: 0,
      signal: null,
      oomKilled: false,
      lastLines: [],
      summary: 'exit code 0',
      ...exit
    }),
    input: new PassThrough(),
    begin: () => void done.push('begin'),
    stop: async () => {
      done.push('stop')
      return await driver.exited
    }
  }
  const startDriver = async ({ held, own }: DriverOptions): Promise<Driver> => {
    done.push(`${held === true ? 'held' : 'started'} as rank ${own?.['PET_NODE_RANK']}`)
    return driver
  }
  const files = { programLog: '/tmp/program.log', rankLog: '/dev/null', beginLog: async () => {} }
  const program = new LeaseProgram({
    root: '',
    self: 'me',
    effect: { lease, job: JOB, attempt: 1, units: [], requester } as unknown as Extract<
      Effect,
      { type: 'prepareWork' }
    >,
    ray: { startDriver },
    client: {
      fetchEnv: async () => {
        const error = errors.shift()
        if (error !== undefined) throw error
        return env
      },
      followLog: () => undefined as never,
      readInput: () => undefined as never
    },
    awaitsInput: async () => false,
    files: files as unknown as LeaseFiles,
    image: { settings: async () => undefined },
    network: {
      members: ['other', 'me'].map((peer, rank) => ({ peer, name: '', rank, address: `100.64.0.${rank + 1}` })),
      peerAt: (address) => (address === '100.64.0.1' ? 'other' : undefined)
    },
    info: () => ({ requester, driver: 'other', features }),
    isAheadOfRay: () => false,
    jobIdEnv: { SWARM_JOB: JOB, SWARM_TRACE: 'trace' },
    signal: new AbortController().signal,
    emit: () => {},
    timeStep: async (_, work) => await work(),
    onLastLines: () => {}
  })
  const run = async () => await program.run({ type: 'startProgram', lease, epoch, command, requester, rank: 1 })
  return { program, done, run }
}

test('a program that was started ahead goes on when it is to run, and is not started twice', async (t) => {
  const { program, done, run } = testProgram({ A: 'b' })
  program.startAhead(command, true)
  t.like(await run(), { exitCode: 0 })
  t.deepEqual(done, ['held as rank 1', 'begin'])
})

test('a program that was started ahead and never ran is stopped with its lease', async (t) => {
  const { program, done } = testProgram({})
  program.startAhead(command, true)
  await program.stop()
  t.deepEqual(done, ['held as rank 1', 'stop'])
})

test('a program is not started ahead if its variables could run the job’s code when Python starts', async (t) => {
  const { program, done, run } = testProgram({ PYTHONPATH: '/work' })
  program.startAhead(command, true)
  await run()
  t.deepEqual(done, ['started as rank 1'])
})

test('a program starts although its line to the requester breaks several times, but not if the requester refuses', async (t) => {
  const reset = new Error('The stream has been reset')
  const broken = testProgram({}, [reset, reset, new TransferError(TransferErrorCode.cut, 'cut'), reset])
  t.like(await broken.run(), { exitCode: 0 })
  const refused = testProgram({}, [reset, new TransferError(TransferErrorCode.refused, 'not for you')])
  await t.throwsAsync(refused.run(), { message: 'not for you' })
})

test('a node that cannot read the variables of its own job does not try for ever', async (t) => {
  const own = testProgram({}, [new Error('ENOENT')], 'me')
  await t.throwsAsync(own.run(), { message: 'ENOENT' })
})

test('a stopped background process fails only a strict job', async (t) => {
  const exit = { hasUnfinishedBackground: true }
  t.like(await testProgram({}, [], 'asker', exit, [Feature.strict]).run(), { exitCode: 125, reasonCode: 'background' })
  t.like(await testProgram({}, [], 'asker', exit).run(), { exitCode: 0, cause: 'succeeded' })
})

test('the provider whose memory ran out is named, also if the program ran on another', async (t) => {
  const exit = { code: 1, oomKilled: true }
  const starved = testProgram({}, [], 'asker', { ...exit, starvedAddress: '100.64.0.1' })
  t.like(await starved.run(), { cause: 'out-of-memory', peer: 'other' })
  const here = testProgram({}, [], 'asker', exit)
  t.like(await here.run(), { cause: 'out-of-memory', peer: 'me' })
})
