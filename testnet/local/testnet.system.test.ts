/** A testnet knows its nodes, however often and by whom they are started. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { hasPrivilege } from '../../node/machine/privileged/capabilities.ts'
import { identifyProcess } from '../../node/machine/privileged/host/process-table.ts'
import { cliMain, inNamespace, testnetEnvironment } from './process.ts'
import { Testnet } from './testnet.ts'

const asRoot = hasPrivilege() ? test : test.skip

asRoot('[needs root] a node that runs is not started again, and one that was started by hand is found', async (t) => {
  const dir = join(mkdtempSync(join(tmpdir(), 'swarm-testnet-')), 'net')
  t.teardown(() => rmSync(join(dir, '..'), { recursive: true, force: true }))
  const env = () => ({ SWARM_OFFER: 'false' })
  const testnet = await Testnet.up({
    dir,
    providers: 1,
    requesters: 0,
    seed: 1,
    isTemporary: true,
    cpus: 1,
    memoryMib: 256,
    env
  })
  t.teardown(async () => await testnet.down())
  const [node] = testnet.nodes
  if (node === undefined) return t.fail()
  const { pid } = (await testnet.status(node)) ?? {}
  t.like(await testnet.start(node), { pid })
  t.is((await Testnet.open(dir).status(node))?.pid, pid)

  await testnet.stop(node)
  const [file = '', ...args] = inNamespace(node.namespace, [process.execPath, cliMain, 'start', '--detach'])
  execFileSync(file, args, { env: testnetEnvironment(node.env), stdio: 'ignore' })
  const byHand = await testnet.start(node)
  t.not(byHand.pid, pid)
  await testnet.down()
  return t.is(identifyProcess(byHand.pid), undefined)
})
