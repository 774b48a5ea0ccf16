import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { hasPrivilege } from '../../node/machine/privileged/capabilities.ts'
import { identifyProcess } from '../../node/machine/privileged/host/process-table.ts'
import { until } from './process.ts'

const asRoot = hasPrivilege() ? test : test.skip

/** Runs a module that starts a node and sends its `pid` and a `path`. Both have to go when the module is killed. */
async function expectCleanup(t: ExecutionContext, module: string): Promise<void> {
  const owner = spawn(process.execPath, ['--input-type=module', '-e', `${module}; process.stdin.resume()`], {
    cwd: import.meta.dirname,
    stdio: ['pipe', 'inherit', 'inherit', 'ipc']
  })
  t.teardown(() => owner.kill('SIGKILL'))
  const [{ pid, path }] = await once(owner, 'message', { signal: AbortSignal.timeout(240_000) })
  t.true(identifyProcess(pid) !== undefined && existsSync(path))
  owner.kill('SIGKILL')
  await until('the cleanup', () => identifyProcess(pid) === undefined && !existsSync(path), 120_000)
}

asRoot('[needs root] a temporary testnet ends with a process that is killed', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "swarm it's-"))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const options = { dir, providers: 0, requesters: 1, seed: 1, isTemporary: true }
  await expectCleanup(
    t,
    `import { Testnet } from './testnet.ts'
    const testnet = await Testnet.up(${JSON.stringify(options)})
    process.send({ pid: testnet.pid(testnet.node(0)), path: '/run/netns/' + testnet.node(0).namespace })`
  )
})

asRoot('[needs root] a site ends with a process that is killed', async (t) => {
  await expectCleanup(
    t,
    `import { Site } from '../rootless/site.ts'
    const site = new Site()
    const laptop = await (await site.root('laptop')).start('--no-offer')
    process.send({ pid: (await laptop.json('status')).pid, path: site.folder })`
  )
})
