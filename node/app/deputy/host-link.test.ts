/**
 * These tests are serial, because a host gives its deputy a deadline for each guest. Here both share one thread with
 * other files' tests, whose synchronous work can outlast it on a busy machine.
 */
import { once } from 'node:events'
import type { Duplex } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import OpenAI from 'openai'
import { MAX_GUESTS_PER_DEPUTY } from '../../deputies/host/guests.ts'
import type { TransferError } from '../../files/transfer/errors.ts'
import type { Invitation } from '../../jobs/invitations/invitation.ts'
import type { FakeNode } from '../../workloads/base/_fake-node.ts'
import { openAiEngine, WORDS } from '../../workloads/serving/_engine.ts'
import { setUp } from '../../workloads/serving/_set-up.ts'
import { hostedService } from './_hosted-service.ts'

const messages = [{ role: 'user' as const, content: 'Hello' }]

async function start(t: ExecutionContext) {
  const hosted = await hostedService(t)
  const guest = await setUp(t, openAiEngine())
  await guest.services.open()
  const { invitation: text } = await hosted.deputy.services.sharing.invite('chat', {
    name: 'ben',
    requestsPerMinute: 2
  })
  return { ...hosted, guest, text, invitation: guest.node.invited.read(text) }
}
type Scene = Awaited<ReturnType<typeof start>>

async function connect(node: FakeNode, invitation: Invitation): Promise<Duplex> {
  return (await node.invited.connect(invitation, new AbortController().signal)).on('error', () => {})
}

/** `admitted`, or the code with which the guest's node decides whether to use a standby. */
async function outcomeOf(node: FakeNode, invitation: Invitation): Promise<string> {
  try {
    ;(await connect(node, invitation)).destroy()
    return 'admitted'
  } catch (error) {
    return ((error as Error).cause as TransferError).code
  }
}

for (const who of ['guest', 'machine'] as const)
  test.serial(
    `${who === 'guest' ? 'a stranger' : "the host's owner"} uses a deputy's service, metered and limited`,
    async (t) => {
      const scene = await start(t)
      const { services, node } = scene[who]
      await services.sharing.join(scene.text)
      const { address, key } = await services.list()
      const client = new OpenAI({ baseURL: address, apiKey: key, maxRetries: 0 })
      let said = ''
      for await (const { choices } of await client.chat.completions.create({ model: 'chat', messages, stream: true }))
        said += choices[0]?.delta.content ?? ''
      t.is(said, WORDS.join(''))
      await client.chat.completions.create({ model: 'chat', messages })
      await t.throwsAsync(client.chat.completions.create({ model: 'chat', messages }), { message: /^429/ })
      t.like((await scene.deputy.services.sharing.keys())[0], {
        node: node.identity.peer,
        requests: 2,
        tokens: { completion: 2 * WORDS.length }
      })
    }
  )

const CHANGES: Array<[string, (scene: Scene) => unknown, string]> = [
  ['nothing has changed', () => {}, 'admitted'],
  ['its key is wrong', ({ invitation }) => (invitation.key = 'swarm-wrong'), 'refused'],
  ['it is revoked', async ({ deputy }) => await deputy.services.sharing.removeKey('ben'), 'refused'],
  ['another node has used it', async ({ machine, invitation }) => await outcomeOf(machine.node, invitation), 'refused'],
  [
    "the service's owner bans the guest",
    ({ deputy, guest }) => deputy.node.banned.add(guest.node.identity.peer),
    'refused'
  ],
  [
    "the host's owner bans the guest",
    ({ machine, guest }) => machine.node.banned.add(guest.node.identity.peer),
    'gone'
  ],
  ['the host stops', async ({ host }) => await host.close(), 'gone'],
  ['the deputy is removed', async ({ ask }) => await ask('remove'), 'gone'],
  [
    'it is from an earlier deputy',
    ({ invitation, guest }) => Object.assign(invitation, { peer: guest.node.identity.peer, key: 'swarm-earlier' }),
    'gone'
  ],
  ["the deputy's node stops", async ({ deputy }) => await deputy.services.close(), 'gone']
]

for (const [title, change, outcome] of CHANGES)
  test.serial(`an invitation through a host is ${outcome} if ${title}`, async (t) => {
    const scene = await start(t)
    await change(scene)
    t.is(await outcomeOf(scene.guest.node, scene.invitation), outcome)
  })

// This one waits for the deadline, so it need not hold up the others.
test('an invitation through a host is gone if the deputy hangs', async (t) => {
  const { guest, invitation, state } = await start(t)
  state.isHung = true
  t.is(await outcomeOf(guest.node, invitation), 'gone')
})

test.serial('a node that is still starting refuses no invitation, as a host or as the inviting node', async (t) => {
  const { guest, invitation } = await start(t)
  const { peer } = (await setUp(t, openAiEngine())).node.identity
  t.is(await outcomeOf(guest.node, { ...invitation, via: { peer, addrs: [], user: 'anna' } }), 'gone')
  t.is(await outcomeOf(guest.node, { ...invitation, peer, via: undefined }), 'gone')
})

for (const who of ['deputy', 'machine'] as const)
  test.serial(`a ban on the ${who} ends a guest's open connection`, async (t) => {
    const scene = await start(t)
    const connection = (await connect(scene.guest.node, scene.invitation)).resume()
    const ended = Promise.any([once(connection, 'end'), new Promise((resolve) => connection.once('close', resolve))])
    scene[who].node.banned.add(scene.guest.node.identity.peer)
    scene[who].node.invited.dropBanned()
    await t.notThrowsAsync(ended)
  })

test.serial('a guest does not start an idle deputy', async (t) => {
  const { guest, invitation, ask, state } = await start(t)
  await ask('use', 'carla')
  t.is(await outcomeOf(guest.node, { ...invitation, via: { ...invitation.via!, user: 'carla' } }), 'gone')
  t.is(state.launches, 1)
})

test.serial("guests have a bounded share, and the user's commands work while it is full", async (t) => {
  const { guest, invitation, ask } = await start(t)
  const connections: Duplex[] = []
  while (connections.length < MAX_GUESTS_PER_DEPUTY) connections.push(await connect(guest.node, invitation))
  t.is(await outcomeOf(guest.node, invitation), 'busy')
  t.like(await ask('session'), { refusal: undefined, isRunning: true })
  for (const connection of connections) connection.destroy()
})

test.serial('connections that guests drop free their share, and never end the deputy', async (t) => {
  const { machine, invitation, ask, state } = await start(t)
  for (let count = 0; count < 2000; count++) (await connect(machine.node, invitation)).destroy(new Error('dropped'))
  await ask('session')
  t.is(state.launches, 1)
})
