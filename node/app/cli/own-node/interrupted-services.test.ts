import test from 'ava'
import type { ApiClient } from '../../http/client.ts'
import { plainSink } from '../../terminal/output.ts'
import { findInterruptedServices, printInterruptedServices } from './interrupted-services.ts'

async function printed(own: Response, hosted: Response): Promise<string> {
  const client = { services: { $get: async () => own }, provider: { deputies: { $get: async () => hosted } } }
  let text = ''
  const sink = plainSink((part) => void (text += part))
  printInterruptedServices(sink, await findInterruptedServices(client as unknown as ApiClient), 'restart')
  return text
}

test("the node's services are named, and those of its deputies are counted", async (t) => {
  const states = { chat: 'ready', standby: 'idle', off: 'resting' }
  const services = Object.entries(states).map(([name, state]) => ({ name, state, replicas: [] }))
  const deputies = [{ name: 'anna', services: 2 }, { name: 'ben' }]
  t.is(
    await printed(Response.json({ services }), Response.json({ deputies })),
    'a restart interrupts the requests to these services: chat, standby, 2 services of anna\n'
  )
})

test('a node that cannot list its services can still be stopped', async (t) => {
  t.is(await printed(new Response('', { status: 500 }), Response.json({ deputies: [] })), '')
})
