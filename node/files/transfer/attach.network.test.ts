import { once } from 'node:events'
import { duplexPair } from 'node:stream'
import { text } from 'node:stream/consumers'
import test from 'ava'
import { TransferErrorCode } from './errors.ts'
import { JOB, refuseAll, startNetwork } from './_network.ts'

const soon = (): AbortSignal => AbortSignal.timeout(30_000)

test('only the requester gets in, and nobody if the owner has chosen that', async (t) => {
  const opened: string[] = []
  const attach = async (program: string) => {
    opened.push(program)
    const [near, far] = duplexPair()
    void text(far).then((typed) => far.end(`${program} got ${typed}`))
    return near
  }
  const servings = [{ attach }, { attach, access: refuseAll }, { attach, isClosed: true }]
  const { client, servers } = await startNetwork(t, servings)
  const open = (at: number) => client.attach(servers[at]!.self, JOB, 1, 'shell', soon())
  const shell = await open(0)
  shell.end('ls')
  t.is(await text(shell), 'shell got ls')
  await t.throwsAsync(open(1), { code: TransferErrorCode.refused })
  const closed = servers[2]!.self
  const requests: Array<() => Promise<unknown>> = [
    async () => await client.attach(closed, JOB, 1, 'shell', soon()),
    async () => await client.attach(closed, JOB, 1, 'ssh', soon()),
    async () => await client.port(closed, JOB, 1, 8888, soon()),
    async () => await client.dashboard(closed, JOB, 1, soon())
  ]
  for (const request of requests) await t.throwsAsync(request(), { code: TransferErrorCode.noAttach })
  t.deepEqual(opened, ['shell'])
})

test('when a provider closes its jobs, whoever is in has to leave, and so does whoever is on the way in', async (t) => {
  const programs: Array<ReturnType<typeof duplexPair>[1]> = []
  const attach = async () => {
    const [near, far] = duplexPair()
    programs.push(far)
    return near
  }
  const asked = Promise.withResolvers<void>()
  const port = async (_port: number, signal: AbortSignal) => {
    asked.resolve()
    await once(signal, 'abort')
    throw signal.reason
  }
  const { client, servers, transferServers } = await startNetwork(t, [{ attach, port }])
  const provider = servers[0]!.self
  const shell = await client.attach(provider, JOB, 1, 'shell', soon())
  const coming = t.throwsAsync(client.port(provider, JOB, 1, 8888, soon()))
  await asked.promise
  const left = [once(programs[0]!, 'close'), t.throwsAsync(text(shell))]
  transferServers[0]!.closeAttachments()
  await Promise.all([...left, coming])
})
