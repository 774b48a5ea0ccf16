import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { swarmVersion } from '../../core/installation.ts'
import { foundLab } from '../../jobs/members/_lab.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { TestNetwork } from '../../jobs/running/_network.ts'
import { until } from '../../network/p2p/_net.ts'
import { serveApi } from '../http/server.ts'
import { socketPath } from '../http/socket.ts'
import { backUp, restore } from './_backups.ts'

async function setUp(t: ExecutionContext) {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const file = join(network.dir, 'anna.age')
  /** At a new port, and without a bootstrap address. */
  const replaceAnna = async (): Promise<SwarmNode> => {
    await network.crash('anna')
    await restore(file, join(network.dir, 'new'))
    return await network.start('new', 'requester', {}, { bootstrap: ',' })
  }
  const lab = await foundLab(network)
  const { close } = await serveApi(lab.admin, {
    socket: socketPath(join(network.dir, 'anna')),
    version: swarmVersion(),
    explain: async () => [],
    shutdown: async () => {},
    onFault: (error) => t.fail(String(error))
  })
  t.teardown(close)
  const backUpAnna = async () => await backUp(join(network.dir, 'anna'), file)
  return { network, backUpAnna, replaceAnna, ...lab }
}

async function listOn(node: SwarmNode): Promise<{ names: string[]; mayBeOutdated: boolean }> {
  const { members, mayBeOutdated } = await node.memberAdmin.view()
  return { names: members.map(({ name }) => name), mayBeOutdated }
}

test.serial('a founder that is restored at a new address dials the members, and gets their list', async (t) => {
  const { network, admin, join: invite, backUpAnna, replaceAnna } = await setUp(t)
  const members = [await invite('ben'), await invite('eve')]
  const file = join(network.dir, 'anna', 'member-addresses.json')
  const isSaved = ({ peer }: SwarmNode): boolean => existsSync(file) && readFileSync(file, 'utf8').includes(peer)
  await until(() => members.every(isSaved), 'their addresses are saved')
  await backUpAnna()
  await invite('carl')
  await admin.memberAdmin.remove('eve')
  await network.crash('eve')

  const restored = await replaceAnna()
  await until(async () => !(await listOn(restored)).mayBeOutdated, 'it has reached a member')
  t.deepEqual((await listOn(restored)).names, ['anna', 'ben', 'carl'])

  await Promise.all([network.crash('ben'), network.crash('carl')])
  await until(async () => (await listOn(restored)).mayBeOutdated, 'it says that it reaches no member')
})

test.serial("a founder's list is current while she is alone, unless it is from a backup", async (t) => {
  const { admin, join: invite, backUpAnna, replaceAnna } = await setUp(t)
  t.deepEqual(await listOn(admin), { names: ['anna'], mayBeOutdated: false })
  await backUpAnna()
  await invite('ben')
  t.deepEqual(await listOn(await replaceAnna()), { names: ['anna'], mayBeOutdated: true })
})
