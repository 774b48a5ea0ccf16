import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import test, { type ExecutionContext } from 'ava'
import OpenAI from 'openai'
import { isDeputyPorts } from '../../core/offering/deputy-ports.ts'
import { MAX_PORT_CONNECTIONS } from '../../deputies/host/port.ts'
import { WORDS } from '../../workloads/serving/_engine.ts'
import { hostedService } from './_hosted-service.ts'

const messages = [{ role: 'user' as const, content: 'Hello' }]

/** Holds a free port until `release`. */
async function holdPort(t: ExecutionContext) {
  const server = createServer().listen(0, '127.0.0.1')
  t.teardown(() => void server.close())
  await once(server, 'listening')
  return { port: (server.address() as AddressInfo).port, release: async () => await once(server.close(), 'close') }
}

async function start(t: ExecutionContext) {
  const hosted = await hostedService(t)
  const { sharing } = hosted.deputy.services
  const { port, release } = await holdPort(t)
  await release()
  hosted.config.deputyPorts = '127.0.0.1:1024-65535'
  const { network } = await sharing.listen({ host: '0.0.0.0', port })
  const { key } = await sharing.addKey({ name: 'ben', services: [] })
  /** The status of a request to the port, or why there is none. */
  const outcome = async (apiKey = key): Promise<number | string> => {
    const headers = { authorization: `Bearer ${apiKey}`, connection: 'close' }
    return await fetch(`http://127.0.0.1:${port}/v1/models`, { headers }).then(
      ({ status }) => status,
      (error: Error) => String((error.cause as NodeJS.ErrnoException).code)
    )
  }
  return { ...hosted, sharing, port, network, key, outcome }
}
type Scene = Awaited<ReturnType<typeof start>>

// Another test could take a port that one has just released.
test.serial("an API key works on the host's port, and the owner's key and invitations do not", async (t) => {
  const { deputy, sharing, machine, port, network, key, outcome } = await start(t)
  t.deepEqual(network, { host: '127.0.0.1', port })
  const client = new OpenAI({ baseURL: `http://127.0.0.1:${port}/v1`, apiKey: key, maxRetries: 0 })
  let said = ''
  for await (const { choices } of await client.chat.completions.create({ model: 'chat', messages, stream: true }))
    said += choices[0]?.delta.content ?? ''
  t.is(said, WORDS.join(''))
  t.like((await sharing.keys())[0], { name: 'ben', requests: 1 })
  const { invitation } = await sharing.invite('chat', { name: 'carla' })
  for (const other of ['wrong', (await deputy.services.list()).key, machine.node.invited.read(invitation).key])
    t.is(await outcome(other), 401)
})

const CHANGES: Array<[string, (scene: Scene) => unknown, number | string]> = [
  ['`serve close`', async ({ sharing }) => await sharing.listen(undefined), 'ECONNREFUSED'],
  ["the deputy's removal", async ({ ask }) => await ask('remove'), 'ECONNREFUSED'],
  ['the owner allows no ports', ({ config }) => (config.deputyPorts = 'none'), 'ECONNREFUSED'],
  ['the owner allows other ports', ({ config }) => (config.deputyPorts = '127.0.0.1:1024'), 'ECONNREFUSED'],
  ['the owner allows no deputies', ({ config }) => (config.deputies = 'off'), 'ECONNREFUSED'],
  ["the deputy's node has stopped", async ({ deputy }) => await deputy.services.close(), 503],
  ['the deputy hangs', ({ state }) => (state.isHung = true), 503],
  [
    "the host's restart",
    async ({ host, startHost, ask }) => {
      await host.close()
      const restarted = startHost()
      await restarted.review()
      await ask('session')
    },
    200
  ]
]

for (const [title, change, expected] of CHANGES)
  test.serial(`a client gets ${expected} after ${title}`, async (t) => {
    const scene = await start(t)
    await change(scene)
    if (expected === 'ECONNREFUSED') await scene.host.review()
    t.is(await scene.outcome(), expected)
  })

test.serial('a port that is refused names the next step, and the former one stays open', async (t) => {
  const { sharing, config, ask, askAsDeputy, host, port, outcome } = await start(t)
  const held = await holdPort(t)
  const refuses = async (listener: { host?: string; port: number }, message: RegExp): Promise<unknown> =>
    await t.throwsAsync(sharing.listen({ host: '0.0.0.0', ...listener }), { code: 'ERR_SERVICE_ADDRESS', message })
  await refuses({ port: held.port }, /cannot open the port .*EADDRINUSE.*--deputy-ports/)
  await refuses({ port: 80 }, /allows only the ports 1024-65535; choose another/)
  await refuses({ host: '127.0.0.1', port }, /chooses the address/)
  await ask('use', 'carla')
  await ask('session', 'carla')
  t.regex(JSON.stringify(await askAsDeputy('carla', { type: 'open-port', port })), /has given the port \d+ to another/)
  t.deepEqual(
    (await host.list()).deputies.map((deputy) => deputy.port),
    [port, undefined]
  )
  t.is(await outcome(), 200)
  config.deputyPorts = 'none'
  await refuses({ port }, /allows no ports; its owner can run: sudo swarm provider set --deputy-ports \d+$/)
})

test.serial("clients without a key cannot crowd out invited guests, or the user's commands", async (t) => {
  const { sharing, machine, ask, port } = await start(t)
  const open = () => connect(port, '127.0.0.1').on('error', () => {})
  for (let count = 0; count < MAX_PORT_CONNECTIONS; count++) {
    const socket = open()
    t.teardown(() => void socket.destroy())
    await once(socket, 'connect')
  }
  await once(open().resume(), 'close')
  const { invitation } = await sharing.invite('chat', { name: 'carla' })
  t.like(await machine.services.sharing.join(invitation), { models: ['chat', 'tiny-llm'] })
  t.like(await ask('session'), { refusal: undefined, isRunning: true })
})

test('the setting takes a port or a range from 1024 on, with an optional address', (t) => {
  const valid = ['none', '8100', '8100-8109', '127.0.0.1:8100-8109', '[::1]:8100']
  const invalid = ['', '80', '8109-8100', '8100-70000', 'localhost:8100', '8100,8101', '127.0.0.1']
  t.deepEqual([...valid, ...invalid].filter(isDeputyPorts), valid)
})
