/** A closed network of homes behind routers: one public machine is enough for them to meet, whoever began the network. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { execFile } from 'node:child_process'
import { createHomes } from './homes.ts'
import type { NetworkHost } from './network.ts'
import { NEEDS, test as it } from './_stage.ts'

const SWARM = fileURLToPath(new URL('../../scripts/swarm', import.meta.url))

it(`${NEEDS} homes meet in a closed network through the text of a public member`, async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'swarm-closed-'))
  t.teardown(() => rmSync(root, { recursive: true, force: true }))
  const net = await createHomes({ homes: ['easy', 'easy'], publicNodes: 1 })
  t.teardown(async () => await net.remove())
  const at = async ({ namespace }: NetworkHost, ...words: string[]): Promise<Record<string, unknown>> => {
    const home = join(root, namespace)
    mkdirSync(home, { recursive: true })
    const env = { PATH: process.env['PATH'], HOME: home, SWARM_DATA_DIR: join(home, 'data'), SWARM_OFFER: 'false' }
    const command = [`--net=/run/netns/${namespace}`, SWARM, ...words, '--json']
    const { stdout } = await promisify(execFile)('nsenter', command, { env })
    return JSON.parse(stdout) as Record<string, unknown>
  }
  const [anna, ben] = net.homes as unknown as [NetworkHost, NetworkHost]
  const [hub] = net.publicNodes as unknown as [NetworkHost]
  const { invitation } = await at(anna, 'network', 'new', 'lab', '--shared-secret')
  t.like(await at(hub, 'join', String(invitation)), { connectedPeers: 0 }, 'nobody reaches a home from outside')
  const { invitation: reachable } = await at(hub, 'network')
  t.like(await at(anna, 'join', String(reachable)), { connectedPeers: 1 })
  t.true(Number((await at(ben, 'join', String(reachable)))['connectedPeers']) > 0)
  t.like(await at(hub, 'status'), { connectedPeers: 2 })
})
