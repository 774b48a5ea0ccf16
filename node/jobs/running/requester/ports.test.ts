import { PassThrough } from 'node:stream'
import test from 'ava'
import type { JobMember, JobView } from '../../job.ts'
import { jobOf } from '../../../app/http/_samples.ts'
import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import { JobPorts } from './ports.ts'

const member = (name: string, more: Partial<JobMember> = {}): JobMember => ({
  peer: `peer-${name}`,
  name,
  index: 1,
  region: '',
  roles: [],
  units: [],
  priceMicroPerGpuHour: 0,
  epoch: 1,
  ...more
})
const oak = member('oak')
const fir = member('fir', { roles: ['driver'] })

/** Ports of a job. `answer` gets each try and throws, or lets it succeed. */
function portsOf(view: () => Partial<JobView>, answer: (peer: string, attempt: number) => void = () => {}) {
  const tries: string[] = []
  const events: unknown[] = []
  const ports = new JobPorts({
    untilRunning: async () => jobOf({ phase: 'running', members: [oak, fir], ...view() }),
    client: {
      port: async (peer, _job, attempt, port) => {
        tries.push(`${peer}/${attempt}:${port}`)
        answer(peer, attempt)
        return new PassThrough()
      }
    },
    emit: (event) => void events.push(event)
  })
  return { open: async (target: object = {}) => await ports.open('j', { port: 8888, ...target }), tries, events }
}

test('a connection goes to the provider that runs the program or has the rank, and each port is one event', async (t) => {
  const { open, tries, events } = portsOf(() => ({}))
  for (const rank of [undefined, undefined, 0]) await open({ rank })
  t.deepEqual(tries, ['peer-fir/1:8888', 'peer-fir/1:8888', 'peer-oak/1:8888'])
  t.like(events, [{ event: 'port:opened', peer: 'peer-fir', port: 8888 }, { peer: 'peer-oak' }])
  t.is(events.length, 2)
})

test('if the job has started again elsewhere, the connection goes there', async (t) => {
  let attempt = 1
  const { open, tries } = portsOf(
    () => ({ attempt, members: [attempt === 1 ? fir : member('elm', { roles: ['driver'] })] }),
    (_peer, asked) => {
      attempt = 2
      if (asked === 1) throw new TransferError(TransferErrorCode.refused, 'this lease has ended')
    }
  )
  await open()
  t.deepEqual(tries, ['peer-fir/1:8888', 'peer-elm/2:8888'])
})

test('what cannot work is said at once, and silence after its time', async (t) => {
  const reasons = [
    [TransferErrorCode.gone, /nothing is listening on port 8888 of the job on fir/],
    [TransferErrorCode.noAttach, /fir does not allow attaching to .*--no-attach/]
  ] as const
  for (const [code, message] of reasons) {
    const { open, tries } = portsOf(
      () => ({}),
      () => {
        throw new TransferError(code, '')
      }
    )
    await t.throwsAsync(open(), { code: 'ERR_NO_PORT', message })
    t.is(tries.length, 1)
  }
  const { open } = portsOf(
    () => ({}),
    () => {
      throw new Error('cannot reach it')
    }
  )
  await t.throwsAsync(open({ waitMs: 20 }), { code: 'ERR_NO_PORT', message: /no connection to fir: cannot reach it/ })
})

test('a rank that is not there or was lost is named, and so is a job that has ended', async (t) => {
  const lost = { at: 1, cause: 'provider-lost' as const, detail: '' }
  const { open } = portsOf(() => ({ members: [fir, member('ash', { lost })] }))
  await t.throwsAsync(open({ rank: 2 }), { message: /has no rank 2: it runs with the ranks 0 to 1/ })
  await t.throwsAsync(open({ rank: 1 }), { message: /ash was lost/ })
  await t.throwsAsync(portsOf(() => ({ phase: 'ended' })).open(), { code: 'ERR_JOB_NOT_RUNNING' })
})
