import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import { TransferErrorCode } from '../../../files/transfer/errors.ts'
import { LeaseAttachments, type LeaseAttachmentsOptions } from './attachments.ts'

/** Attachments of a lease that runs `script` as each program. */
function attachmentsOf(
  t: ExecutionContext,
  script: string,
  connect: LeaseAttachmentsOptions['privileged']['connect'] = async () => new Socket()
) {
  const started: string[] = []
  const events: string[] = []
  const ended: Array<Promise<unknown>> = []
  const lease = new AbortController()
  const attachments = new LeaseAttachments({
    lease: 'j-1/1',
    name: 'a',
    ray: {
      async startAttachment({ program }) {
        started.push(program)
        const child = spawn('sh', ['-c', script], { stdio: ['pipe', 'pipe', 'ignore'] })
        t.teardown(() => child.kill('SIGKILL'))
        const exited = once(child, 'exit').then(() => ({ code: 3, signal: null, oomKilled: false }))
        ended.push(exited)
        return { pid: 1, stdin: child.stdin, stdout: child.stdout, exited, kill: () => {} }
      }
    },
    privileged: { connect },
    work: async () => {},
    variables: async () => ({ env: {}, headAddress: '' }),
    ended: lease.signal,
    emit: (event) => void events.push(event)
  })
  const open = async (program: 'shell' | 'ssh') => await attachments.open(program, new AbortController().signal)
  return { open, started, events, ended, lease }
}

test('the last bytes of a shell arrive although its program has ended, and the connection waits for the other side', async (t) => {
  const { open, events, ended } = attachmentsOf(t, 'head -c 3000000 /dev/zero; exit 3')
  const connection = await open('shell')
  t.is((await buffer(connection)).length, 3_000_000)
  await ended[0]
  t.false(connection.destroyed)
  connection.end()
  await once(connection, 'close')
  t.deepEqual(events, ['attach:opened', 'attach:closed'])
})

test('a shell whose output nobody reads any more ends with its lease', async (t) => {
  const { open, ended, lease } = attachmentsOf(t, 'exec cat /dev/zero')
  const connection = await open('shell')
  await once(connection, 'readable')
  lease.abort()
  await ended[0]
  t.true(connection.destroyed)
  await t.throwsAsync(open('shell'), { code: TransferErrorCode.gone })
})

test('all connections share one SSH server, and another starts if it has ended', async (t) => {
  let isGone = false
  const { open, started } = attachmentsOf(t, 'echo 2222; read wait', async (_name, port) => {
    t.is(port, 2222)
    if (isGone) {
      isGone = false
      throw new Error('ECONNREFUSED')
    }
    return new Socket()
  })
  await Promise.all([open('ssh'), open('ssh')])
  t.is(started.length, 1)
  isGone = true
  await open('ssh')
  t.is(started.length, 2)
  await t.throwsAsync(attachmentsOf(t, 'echo missing').open('ssh'), {
    message: /its owner installs it with `swarm setup`/
  })
})
