import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import ava from 'ava'
import { hasPrivilege } from '../../node/machine/privileged/capabilities.ts'
import { TIMEOUT_MS } from './_running.ts'
import { until } from './process.ts'
import { Testnet } from './testnet.ts'

const test = hasPrivilege() ? ava.serial : ava.serial.skip

test('[needs root] nodes of one local network find each other by mDNS, without a bootstrap address', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-mdns-'))
  const testnet = await Testnet.up({
    dir,
    providers: 0,
    requesters: 2,
    seed: 1,
    isTemporary: true,
    env: () => ({ SWARM_MDNS: 'true' })
  })
  t.teardown(async () => {
    await testnet.down()
    rmSync(dir, { recursive: true, force: true })
  })
  const stays = testnet.node(0)
  const comes = testnet.node(1)
  await testnet.stop(comes)
  rmSync(comes.dataDir, { recursive: true })
  const { peer } = await testnet.start(comes, [])
  const haveMet = async (): Promise<true | undefined> => {
    const [a, b] = await Promise.all([testnet.status(stays), testnet.status(comes)])
    return (a?.connectedPeers === 1 && b?.connectedPeers === 1) || undefined
  }
  await until('the newcomer to be found', haveMet, TIMEOUT_MS)
  t.is((await testnet.status(comes))?.peer, peer)
})
