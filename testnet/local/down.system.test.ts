/** `down` cleans up, whatever has happened to the testnet. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { folderWith } from '../../node/core/store/_files.ts'
import { ipBatch } from './command.ts'
import { canCreateNamespaces, namespacePath } from './namespaces.ts'
import { destroyNetwork, namespacesOf } from './network.ts'
import type { NodePlan } from './plan.ts'
import { Testnet } from './testnet.ts'

const test = (await canCreateNamespaces()) ? ava.serial : ava.serial.skip
const OPTIONS = { providers: 1, requesters: 0, seed: 1, isTemporary: true }

test('[needs root] a testnet is removed after a reboot', async (t) => {
  t.timeout(300_000)
  const dir = join(folderWith(t), 'net')
  const testnet = await Testnet.up({ ...OPTIONS, dir })
  const node = testnet.node(0)
  await testnet.kill(node)
  await destroyNetwork(testnet.requireNetwork())
  // A container's /run is not emptied.
  writeFileSync(namespacePath(node.namespace), '')

  await t.throwsAsync(testnet.start(node), { message: /as after a reboot.*down --dir/ })
  await testnet.down()
  t.deepEqual([dir, namespacePath(node.namespace)].filter(existsSync), [])
})

test('[needs root] a failed start shows its own error and leaves nothing, even if a cleanup step fails', async (t) => {
  const dir = join(folderWith(t), 'net')
  let names: string[] = []
  const prepare = async (nodes: readonly NodePlan[]) => {
    names = namespacesOf(Testnet.open(dir).requireNetwork())
    await ipBatch([`netns del ${names[0]}`])
    for (const { env, dataDir } of nodes) {
      writeFileSync(dataDir, '')
      env['NODE_OPTIONS'] = '--breaks-the-cleanup'
    }
    throw new Error('the first error')
  }
  await t.throwsAsync(Testnet.up({ ...OPTIONS, dir, prepare }), { message: 'the first error' })
  t.deepEqual([dir, ...names.map(namespacePath)].filter(existsSync), [])
})
