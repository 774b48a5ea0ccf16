import { getEventListeners } from 'node:events'
import test from 'ava'
import type { Report } from '../../../../protocol/inputs.ts'
import { systemClock } from '../../../core/clock.ts'
import { hostNetwork } from '../../../files/job-api/_listener.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { LeaseJobApi } from './job-api.ts'

/** The addresses of a job's namespace are replaced by addresses of this host that no other test uses. */
const net = `127.${200 + (process.pid % 50)}`
const moved: Privileged = {
  ...hostNetwork,
  listen: async (name, host, port) => await hostNetwork.listen(name, host === '127.0.0.1' ? `${net}.0.1` : host, port),
  connect: async (name, port, host) => await hostNetwork.connect(name, port, host)
}

test('reports of the program are sent with the lease, and the last one is sent when the program has ended', async (t) => {
  const reports: Report[] = []
  const jobApi = new LeaseJobApi({
    lease: 'j-0123456789abcdef/1',
    job: 'j-0123456789abcdef',
    attempt: 1,
    epoch: 7,
    name: 'x',
    self: 'me',
    clock: systemClock,
    info: () => undefined,
    privileged: moved,
    emit: () => {},
    report: (report) => void reports.push(report)
  })
  t.teardown(async () => await jobApi.close())
  await jobApi.open('token', [{ peer: 'me', address: `${net}.1.1` }])
  const post = async (step: number) =>
    await fetch(`http://${net}.0.1:20080/report`, {
      method: 'POST',
      body: JSON.stringify({ step, metrics: { loss: 1 } })
    })
  for (const step of [1, 2, 3]) t.is((await post(step)).status, 204)
  const sent = { type: 'reported', lease: 'j-0123456789abcdef/1', epoch: 7, metrics: { loss: 1 } }
  t.like(reports[0], { ...sent, step: 1 })
  jobApi.flush()
  t.like(reports.at(-1), { ...sent, step: 3 })
  const scalars = await fetch(new URL('/scalars', (await post(4)).url), { method: 'POST', body: '[]' })
  t.is(scalars.status, 409, 'a program that reports has no logged scalars')
  const mesh = `http://${net}.1.1:20081/replica/version`
  t.is((await fetch(mesh, { method: 'POST' })).status, 401, 'only nodes of this attempt may use the mesh job API')
  t.is((await jobApi.agent.ask(`${net}.1.1`, { method: 'POST', path: '/replica/version' })).statusCode, 404)
})

test('a member learns when the job API of another one closes, and need not wait for it', async (t) => {
  const make = () =>
    new LeaseJobApi({
      lease: 'j-0123456789abcdef/1',
      job: 'j-0123456789abcdef',
      attempt: 1,
      epoch: 7,
      name: 'x',
      self: 'lead',
      clock: systemClock,
      info: () => undefined,
      privileged: moved,
      emit: () => {},
      report: () => {}
    })
  const lead = make()
  const member = make()
  t.teardown(async () => await Promise.all([lead.close(), member.close()]))
  const listener = await hostNetwork.listen('x', `${net}.2.1`, 20_081)
  lead.mesh.serve(listener)
  const asked = Promise.withResolvers<void>()
  listener.once('connection', () => asked.resolve())
  let isOver = false
  const { signal } = new AbortController()
  const closed = member.closedAt(`${net}.2.1`, signal).then(() => {
    isOver = true
  })
  await asked.promise
  await t.notThrowsAsync(member.closedAt(`${net}.2.1`, AbortSignal.abort()))
  t.false(isOver)
  lead.mesh.close()
  await closed
  t.true(isOver)
  t.deepEqual(getEventListeners(signal, 'abort'), [], 'no try leaves a listener')
})
