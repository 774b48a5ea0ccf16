import { Socket } from 'node:net'
import test from 'ava'
import { PrivilegedError } from '../../../machine/privileged/error.ts'
import { LeasePorts } from './ports.ts'

/** Ports of a lease in which `accepts` decides what listens. */
function portsOf(accepts: (host: string, tries: number) => boolean, withinMs = 60_000) {
  const tried: string[] = []
  const events: unknown[] = []
  const ended = new AbortController()
  const connect = async (_name: string, port: number, host = ''): Promise<Socket> => {
    tried.push(host)
    if (accepts(host, tried.length)) return new Socket()
    throw new PrivilegedError('connect-failed', `nothing accepted a connection to ${host} port ${port}`)
  }
  const ports = new LeasePorts({
    privileged: { connect },
    name: '0123456789',
    meshAddress: () => '100.64.0.2',
    ended: ended.signal,
    emit: (event, fields) => events.push({ event, ...fields }),
    withinMs
  })
  return { ports, tried, events, ended }
}
const stays = new AbortController().signal

test('a program is found on loopback and at the mesh address, and each port is one event', async (t) => {
  const { ports, tried, events } = portsOf((host) => host === '100.64.0.2')
  for (const port of [8888, 8888, 6006]) (await ports.connect(port, stays)).destroy()
  t.deepEqual(tried.slice(0, 2), ['127.0.0.1', '100.64.0.2'])
  t.deepEqual(events, [
    { event: 'port:opened', port: 8888 },
    { event: 'port:opened', port: 6006 }
  ])
})

test('a connection waits for a program that does not listen yet', async (t) => {
  const { ports, tried } = portsOf((_host, tries) => tries > 6)
  ;(await ports.connect(8888, stays)).destroy()
  t.is(tried.length, 7)
})

test('the wait ends after its time, with the caller and with the lease', async (t) => {
  await t.throwsAsync(portsOf(() => false, 1).ports.connect(8888, stays), { code: 'gone', message: /port 8888/ })
  const { ports, ended } = portsOf(() => false)
  const left = new AbortController()
  const leaving = ports.connect(8888, left.signal)
  left.abort(new Error('the caller has left'))
  await t.throwsAsync(leaving)
  const waiting = ports.connect(8888, stays)
  ended.abort(new Error('the lease is over'))
  await t.throwsAsync(waiting)
})
