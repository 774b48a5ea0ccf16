/** A refused command or request changes nothing, on disk or in the running node. */
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import anyTest, { type ExecutionContext, type TestFn } from 'ava'
import { membershipFile, saveMembership } from '../../node/core/config/membership.ts'
import { COMMAND_ROWS } from './_refusal-commands.ts'
import { type Fixture, HELD_PORT, PEER, startFixture } from './_refusal-fixture.ts'
import { ROUTE_ROWS } from './_refusal-routes.ts'
import { changes, stateOf } from './_refusal-state.ts'

const test = anyTest as TestFn<Fixture>
const teardowns: Array<() => unknown> = []

test.before(async (t) => {
  // Hooks have no teardown of their own.
  t.context = await startFixture({ teardown: (step) => void teardowns.unshift(step) })
})

test.after.always(async () => {
  for (const step of teardowns) await step()
})

async function leavesState(t: ExecutionContext<Fixture>, refuse: () => Promise<void>): Promise<void> {
  const before = await stateOf(t.context)
  await refuse()
  t.deepEqual(changes(before, await stateOf(t.context)), [])
}

for (const [operation, rows] of Object.entries(ROUTE_ROWS))
  for (const [at, { param = '', query = '', body, error }] of rows.entries())
    test.serial(`${operation}, row ${at + 1}`, async (t) => {
      const [method = '', path = ''] = operation.replace(/:\w+/, param).split(' ')
      await leavesState(t, async () => {
        const response = await t.context.request(method, `${path}?${query}`, body)
        const { message = 'accepted' } = (await response.json()) as { message?: string }
        t.regex(message, error)
        t.false(response.ok)
      })
    })

for (const [command, rows] of Object.entries(COMMAND_ROWS))
  for (const [words, error] of rows)
    test.serial(`swarm ${command} ${words}`, async (t) => {
      await leavesState(t, async () => {
        const { code, stderr } = await t.context.command(`${command} ${words}`)
        t.regex(stderr, error)
        t.not(code, 0)
      })
    })

test.serial('a change that a mistyped config.json cannot take does not reach the running node', async (t) => {
  const file = join(t.context.dataDir, 'config.json')
  const saved = readFileSync(file)
  t.teardown(() => writeFileSync(file, saved))
  writeFileSync(file, '{ region: eu }')
  await leavesState(t, async () => {
    const response = await t.context.request('PATCH', '/v1/provider', { region: 'us', save: true })
    t.regex(await response.text(), /its JSON is not accepted/)
  })
})

test.serial('a price that only the node would refuse does not change the sandbox', async (t) => {
  const { dataDir, command } = t.context
  saveMembership(dataDir, { token: 'token-00000000', owner: PEER, network: 'refusals', bootstrap: [] })
  t.teardown(() => rmSync(membershipFile(dataDir)))
  await leavesState(t, async () => {
    t.regex((await command('provider set --sandbox auto --price 1USD')).stderr, /cannot charge money/)
  })
})

test.serial('a refused address for services leaves the requests at the current one running', async (t) => {
  const { request } = t.context
  const { network } = (await (await request('GET', '/v1/services')).json()) as { network: { port: number } }
  const client = connect(network.port, '127.0.0.1')
  t.teardown(() => void client.destroy())
  await once(client, 'connect')
  const answer = text(client)
  client.write('GET /v1/models HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n')
  t.false((await request('PUT', '/v1/sharing/network', { host: '127.0.0.1', port: HELD_PORT })).ok)
  client.write('\r\n')
  t.regex(await answer, /^HTTP\/1.1 401/)
})
