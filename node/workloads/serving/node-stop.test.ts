/** What becomes of a service's replicas and requests when its node stops, restarts or vanishes. */
import { setImmediate } from 'node:timers/promises'
import test from 'ava'
import { engine, polite, readyCount } from './_engines.ts'
import { setUp, until } from './_set-up.ts'

type Lab = Awaited<ReturnType<typeof setUp>>

/** As many replicas as it takes to fail a service, if their ends counted. */
const FIRST = ['j-1', 'j-2', 'j-3']
const NEXT = ['j-4', 'j-5', 'j-6']

const OUTAGES: Array<{ what: string; running: string[]; cause?: string; leave: (lab: Lab) => Promise<void> }> = [
  { what: 'stops', running: [], leave: async ({ services }) => await services.release() },
  { what: 'restarts', running: FIRST, leave: async ({ services }) => await services.close() },
  ...['lapsed', 'driver-lost'].map((cause) => ({
    what: `vanishes, and finds its replicas ${cause}`,
    running: FIRST,
    cause,
    leave: async ({ node, services }: Lab) => {
      node.leave()
      await services.close()
    }
  })),
  {
    what: 'stops before its replicas have ended',
    running: FIRST,
    cause: 'stopped',
    async leave({ node, services }) {
      node.isSlow = true
      const released = services.release()
      node.leave()
      await released
    }
  }
]

for (const { what, running, cause, leave } of OUTAGES)
  test(`a service is back with its address, key and version after its node ${what}`, async (t) => {
    const lab = await setUp(t, polite)
    const { node, services, begin, open } = lab
    await begin({ replicas: 3 })
    await until(services, (view) => readyCount(view) === 3)
    const { address, key } = await services.list()
    await leave(lab)
    t.deepEqual(node.running, running)

    node.start()
    const next = open()
    await next.open()
    if (cause !== undefined) for (const job of FIRST) node.end(job, cause)
    const expected = what === 'restarts' ? FIRST : NEXT
    const hasEnded = ({ job }: { job: string }): boolean => !node.running.includes(job)
    const view = await until(
      next,
      (now) => now.state === 'failed' || (readyCount(now) === 3 && !now.replicas.some(hasEnded))
    )
    t.like(view, { state: 'ready', generation: 1, note: '', takenBack: undefined })
    t.deepEqual(node.running, expected)
    t.is(node.jobs().at(-1)?.job, expected.at(-1), 'no surplus replica was started')
    t.like(await next.list(), { address, key })
  })

test('a service does not wait for a replica whose provider never confirmed its stop', async (t) => {
  const { node, services, begin, open } = await setUp(t, polite)
  await begin()
  const { replicas: before } = await until(services, ({ state }) => state === 'ready')
  node.isSlow = true
  const released = services.release()
  node.leave()
  await released
  node.start()
  const next = open()
  await next.open()
  const { replicas } = await until(next, ({ state }) => state === 'ready')
  t.is(replicas.length, 1)
  t.not(replicas[0]?.job, before[0]?.job)
})

test('an update that a stop interrupts continues at the next start', async (t) => {
  const { node, services, begin, open } = await setUp(t, polite)
  await begin()
  await until(services, ({ state }) => state === 'ready')
  node.isBusy = true
  await begin({ env: { MODEL: 'new' } })
  await until(services, ({ replicas }) => replicas.length === 2)
  await services.release()
  t.deepEqual(node.running, [])
  node.isBusy = false
  const next = open()
  await next.open()
  const view = await until(next, ({ state }) => state === 'ready')
  t.like(view, { generation: 2, models: ['new'], takenBack: undefined })
})

async function textUntilBroken({ body }: Response): Promise<string> {
  let text = ''
  await body?.pipeTo(new WritableStream({ write: (chunk) => void (text += Buffer.from(chunk)) })).catch(() => {})
  return text
}

for (const how of ['release', 'close'] as const)
  for (const who of ['owner', 'guest'] as const)
    test(`at ${how}, the ${who}'s running, streaming, queued and held requests get an error`, async (t) => {
      let arrived = 0
      const owner = await setUp(
        t,
        engine((_, res, body) => {
          arrived += 1
          if (body.includes('stream')) res.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: {}\n\n')
        })
      )
      const { node, services, begin } = owner
      const guest = await setUp(t, polite)
      await services.open()
      await begin({ parallelRequests: 2 })
      await until(services, ({ state }) => state === 'ready')
      node.isBusy = true
      await begin({ name: 'cold', replicas: { min: 0, max: 1 } })
      for (const service of ['chat', 'cold']) {
        const { key } = await services.address.keys.add({ name: service, services: [service] }, 'invitation')
        await guest.services.joined.join(node.invited.invite({ key, service }), undefined, () => false)
      }
      const { ask } = who === 'owner' ? owner : guest
      const held = ask({ model: 'cold' })
      const stream = await ask({ model: 'chat', stream: true })
      const others = [ask({ model: 'chat' }), ask({ model: 'chat' })]
      while (arrived < 2 || services.get('chat')?.queue.length === 0) await setImmediate()

      const streamed = textUntilBroken(stream)
      await services[how]()
      t.regex(await streamed, /^data: {}\n\n+data: {"error".*service_stopping/)
      for (const response of await Promise.all([held, ...others])) {
        t.is(response.status, 503)
        t.like(await response.json(), { error: { code: 'service_stopping' } })
      }
    })
