import { cpSync, existsSync, mkdirSync, readdirSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { tempFolder, unavailableReason } from '../../_lab.ts'
import { Sandboxes } from '../../_sandboxes.ts'
import { Traces } from '../../process/traces.ts'
import { monitorOf } from './_monitor.ts'
import { pinnedOwner } from './owner.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root${reason === '' ? '' : `: ${reason}`}]`
const FINE = { ending: 0, stderr: '' }
const NAME = '0123456789'

const pathOf = (file: string): string => JSON.stringify(join(import.meta.dirname, file))

/** With `-e`, the modules of Node.js are global. */
function standIn(t: ExecutionContext, script: string): ReturnType<typeof monitorOf> {
  const start = `const monitor = (await import(${pathOf('connection.ts')})).monitorConnection()`
  return monitorOf(t, '--input-type=module', '-e', `${start}\n${script}`)
}

real(
  `${NEEDS} a node that sends anything but requests is killed, and if it called no verb, nothing is swept`,
  async (t) => {
    const { ended, close, stateDir } = await standIn(t, `fs.writeSync(4, 'nonsense'); setTimeout(() => {}, 60_000)`)
    const ofRunningNode = join(stateDir, 'jobs', NAME)
    mkdirSync(ofRunningNode, { recursive: true })
    t.is((await ended).ending, 'SIGKILL')
    await close()
    t.true(existsSync(ofRunningNode))
  }
)

real(`${NEEDS} the monitor takes no message and no descriptor from the IPC channel`, async (t) => {
  const { ended, child } = await standIn(
    t,
    `fs.writeSync(3, 'no JSON\\n{"cmd":"NODE_HANDLE_ACK"}\\n{"cmd":"NODE_HANDLE","type":"x"}\\n')
    const server = net.createServer().listen(0, '127.0.0.1')
    await events.once(server, 'listening')
    fs.writeSync(2, fs.readlinkSync('/proc/self/fd/' + server._handle.fd))
    process.send('take it', server)
    assert.equal(await monitor.call('relayedBytes'), 0)
    process.exit()`
  )
  child.on('message', () => t.fail())
  const { ending, stderr } = await ended
  t.is(ending, 0, stderr)
  const open = readdirSync('/proc/self/fd').map((fd) => `/proc/self/fd/${fd}`)
  t.false(open.some((path) => existsSync(path) && readlinkSync(path) === stderr))
})

real(`${NEEDS} programs of the node inherit neither channel, and many calls at once are all answered`, async (t) => {
  const { ended } = await standIn(
    t,
    `child_process.execSync('[ ! -e /proc/$$/fd/3 ] && [ ! -e /proc/$$/fd/4 ] && [ -z "$NODE_CHANNEL_FD" ]')
    await assert.rejects(monitor.call('exec', 'x'.repeat(5e6)), { code: 'bad-argument' })
    await Promise.all(Array.from({ length: 30_000 }, () => monitor.call('streamOpened')))`
  )
  t.deepEqual(await ended, FINE)
})

real(`${NEEDS} a node ends with its monitor`, async (t) => {
  const { ended, child, close } = await standIn(t, `console.error('up'); setTimeout(() => {}, 60_000)`)
  child.stderr?.once('data', () => void close())
  t.is((await ended).ending, 'SIGKILL')
})

real(`${NEEDS} no deletion is confirmed while files are left where the node cannot see them`, async (t) => {
  const { ended, stateDir } = await standIn(
    t,
    `const { confirmOnDisk, hasSandboxFiles } = await import(${pathOf('../../../../jobs/running/deletion/job-content.ts')})
    const seen = process.argv[1] + '/empty'
    assert.equal(await hasSandboxFiles(seen, '${NAME}'), true)
    await assert.rejects(confirmOnDisk(seen), /still being removed/)
    assert.deepEqual(await monitor.call('sweep', []), ['${NAME}'])
    while ((await hasSandboxFiles(seen, '${NAME}')) || !(await monitor.call('syncDeletions')));
    await confirmOnDisk(seen)`
  )
  mkdirSync(join(stateDir, 'removed', 'large'), { recursive: true })
  new Traces(join(stateDir, 'process')).write(NAME, { root: join(stateDir, `swarm-${NAME}`) })
  t.deepEqual(await ended, FINE)
})

real(`${NEEDS} a node cannot use the name of another node's job`, async (t) => {
  const other = new Sandboxes('f')
  t.teardown(() => other.close())
  const { name } = await other.create()
  const { ended, close } = await standIn(
    t,
    `await assert.rejects(monitor.call('destroy', '${name}'), /another node/)
    await assert.rejects(monitor.call('createNetwork', { name: '${name}' }), /another node/)`
  )
  t.deepEqual(await ended, FINE)
  await close()
  t.deepEqual(await other.privileged.peerStats(name), [])
})

test('a node keeps its name on the host when its key changes, and a copy of its directory does not', (t) => {
  const { path: root, remove } = tempFolder()
  const path = join(root, 'host')
  const copy = join(root, 'copy')
  t.teardown(remove)
  t.deepEqual([pinnedOwner(path, () => 'first'), pinnedOwner(path, () => 'second')], ['first', 'first'])
  cpSync(path, copy, { recursive: true })
  t.is(
    pinnedOwner(copy, () => 'second'),
    'second'
  )
})
