/** The `serve` commands with a service on an SSH host, whose `ssh` is a script, and a standby on this machine. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { swarmVersion } from '../../../core/installation.ts'
import { restoredMarkerFile } from '../../../core/disk/restored.ts'
import { deputyViewOf } from '../../../deputies/_views.ts'
import { openAiEngine } from '../../../workloads/serving/_engine.ts'
import { FakeNode } from '../../../workloads/base/_fake-node.ts'
import { createNodeDouble } from '../../http/_node-double.ts'
import { apiClient, responseJson } from '../../http/client.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { MAIN, makePlace, swarm } from '../_harness.ts'

async function startNode(t: ExecutionContext) {
  const place = makePlace(t)
  const peer = new FakeNode(openAiEngine())
  const node = Object.assign(createNodeDouble(), { invited: peer.invited })
  Object.assign(node.state.status, { dataDir: place.dataDir, peer: peer.identity.peer })
  const socket = socketPath(place.dataDir)
  const options = { socket, version: swarmVersion(), explain: async () => [], shutdown: async () => {} }
  const start = async () => await serveApi(node, { ...options, onFault: (error) => t.log(error) })
  let server = await start()
  t.teardown(async () => {
    await server.close()
    peer.close()
  })
  /** Stops the node, writes a file of its data directory, and starts it again. */
  const restartWith = async (file: string, content: string): Promise<void> => {
    await server.close()
    writeFileSync(resolve(place.dataDir, file), content)
    server = await start()
  }
  const client = apiClient(socket)
  const list = async () => await responseJson(client.services.$get())
  const keys = async () => (await responseJson(client.sharing.keys.$get())).keys
  return { ...place, client, list, keys, restartWith }
}

async function setUp(t: ExecutionContext) {
  t.timeout(300_000)
  const laptop = await startNode(t)
  const host = await startNode(t)
  const bin = join(laptop.dir, 'bin')
  const downFile = join(laptop.dir, 'down')
  mkdirSync(bin)
  /** Makes `ssh` lead to this node, on a machine of this name. */
  const leadTo = ({ dataDir }: typeof host, machine: string): void => {
    const preload = join(bin, 'hostname.cjs')
    writeFileSync(preload, `require('os').hostname = () => '${machine}'; require('module').syncBuiltinESMExports()`)
    const script = `#!/bin/sh
[ -e '${downFile}' ] && exit 255
SWARM_DATA_DIR='${dataDir}' exec '${process.execPath}' -r '${preload}' -- '${MAIN}' remote-host
`
    writeFileSync(join(bin, 'ssh'), script, { mode: 0o755 })
  }
  leadTo(host, 'first')
  const env = { ...laptop.env, PATH: `${bin}:${laptop.env['PATH']}`, XDG_STATE_HOME: join(laptop.dir, 'state') }
  const run = async (line: string, code = 0) => {
    const ended = await swarm(line.split(' '), { cwd: laptop.workDir, env })
    t.is(ended.code, code, `${line}: ${ended.stderr}`)
    return ended
  }
  const serve = async (flags: string, code = 0) =>
    await run(`serve --name chat --detach --yes --only anyone ${flags} -- python train.py`, code)
  const setDown = (isDown: boolean): void => (isDown ? writeFileSync(downFile, '') : rmSync(downFile))
  return { laptop, host, run, serve, setDown, leadTo }
}

test('a service on a host has the local URL and key, and only a standby starts beside it by default', async (t) => {
  const { laptop, host, run, serve } = await setUp(t)
  const started = await serve('--on gpubox --replicas 1')
  const { address, key, joined } = await laptop.list()
  t.is(started.stdout.trim(), address)
  t.true(started.stderr.includes(key))
  t.false(started.stderr.includes((await host.list()).key))
  t.regex(started.stderr, /gpubox, whose owner can read its prompts[^]*you can close this machine/)
  t.like(joined, [{ name: 'chat', places: ['gpubox'] }])

  const [ownKey] = await host.keys()
  await serve('--on gpubox --replicas 2')
  t.like(await host.keys(), [{ createdAt: ownKey?.createdAt }], 'an update keeps a valid invitation')
  await responseJson(host.client.sharing.keys[':name'].$delete({ param: { name: ownKey?.name ?? '' } }))
  await serve('--on gpubox --replicas 2')
  t.like(await host.keys(), [{ node: ownKey?.node }], 'and renews a lost one')

  t.regex((await run('serve invite chta carol', 2)).stderr, /the services are chat/)
  t.regex((await serve('--replicas 2', 2)).stderr, /repeat the command with --on gpubox/)
  t.deepEqual((await laptop.list()).services, [])
  await serve('--name embed')
  await run('serve stop embed')
  t.regex((await serve('--on me@gpubox', 2)).stderr, /which you call gpubox/)
  t.regex((await run('cancel chat', 2)).stderr, /swarm serve stop chat/)
  t.regex((await serve('--replicas 0..1')).stderr, /chat on this machine is a standby/)
  t.regex((await run('serve list')).stdout, /chat +gpubox .*\nchat +here /)
  await run('serve scale chat 3')
  t.like((await host.list()).services, [{ wanted: 3 }])
  t.like((await laptop.list()).services, [{ range: { min: 0, max: 1 } }])
  const shown: unknown = JSON.parse((await run('serve show chat --json')).stdout)
  t.like(shown, { on: 'gpubox', url: address.replace('v1', 'chat'), standbys: [{ name: 'chat', on: undefined }] })

  await run('serve stop chat')
  t.like(await laptop.list(), { address: '' })
  t.like(await host.list(), { address: '' })
})

test('guests are invited and removed in each place, and a place that is down is named', async (t) => {
  const { laptop, host, run, serve, setDown } = await setUp(t)
  const guestsOf = async (node: typeof host) => (await node.keys()).filter(({ name }) => /^(carol|dan)$/.test(name))
  await serve('--replicas 1')
  t.regex((await serve('--on gpubox --replicas 0..1')).stderr, /API keys and the open port stay on this machine/)
  t.like((await laptop.list()).joined, [{ places: ['@here', 'gpubox'] }])
  t.regex((await run('serve invite chat carol')).stdout, /^swarm-invitation-[^,]+,swarm-invitation-[^,]+$/)
  const listed = JSON.parse((await run('serve key list --json')).stdout) as { keys: Array<Record<string, string>> }
  t.deepEqual(
    listed.keys.map(({ name, on }) => `${name} ${on}`),
    ['carol undefined', 'carol gpubox']
  )

  setDown(true)
  t.notRegex((await run('serve key list', 125)).stderr, /no keys/)
  t.regex((await run('serve invite chat dan', 120)).stderr, /dan was not invited: .*gpubox/)
  t.regex((await run('serve key remove carol', 120)).stderr, /gpubox has not confirmed that carol is removed/)
  t.deepEqual(await guestsOf(laptop), [])
  t.regex((await run('serve stop chat', 120)).stderr, /gpubox has not confirmed that chat is stopped/)
  t.like((await laptop.list()).joined, [{ places: ['gpubox'] }], 'the place stays known')

  setDown(false)
  t.like(await guestsOf(host), [{ name: 'carol' }])
  await run('serve key remove carol')
  t.deepEqual(await guestsOf(host), [])
})

test('a host without a service is asked until it has confirmed that it has no keys and no port', async (t) => {
  const { host, run, serve, setDown } = await setUp(t)
  await serve('--on gpubox')
  // Another machine of the user may have given this access.
  await responseJson(host.client.sharing.keys.$post({ json: { name: 'carol' } }))
  await responseJson(host.client.sharing.network.$put({ json: { host: '127.0.0.1', port: 0 } }))
  await run('serve stop chat')
  await run('serve key add carol')

  setDown(true)
  t.regex((await run('serve key remove carol', 120)).stderr, /gpubox has not confirmed that carol is removed/)
  t.regex((await run('serve close', 120)).stderr, /gpubox has not confirmed that its port is closed/)
  setDown(false)
  await run('serve key remove carol')
  await run('serve close')
  setDown(true)
  await run('serve close')
  t.deepEqual(JSON.parse((await run('serve key list --json')).stdout), { keys: [] })

  setDown(false)
  await serve('--on gpubox')
  t.false((await host.keys()).some(({ name }) => name === 'carol'))
  t.is((await host.list()).network, undefined)
})

test('a name that leads to another machine confirms nothing, and a host that is down keeps nothing up', async (t) => {
  const { laptop, run, serve, setDown, leadTo } = await setUp(t)
  await serve('--on gpubox')
  setDown(true)
  t.notRegex((await serve('--replicas 0..1')).stderr, /keeps it up/)
  setDown(false)
  leadTo(await startNode(t), 'second')
  t.regex((await run('serve stop chat', 120)).stderr, /gpubox led to second, but your last service went to first/)
  t.regex((await serve('--on gpubox', 2)).stderr, /gone for good, run: swarm serve leave/)
  t.like((await laptop.list()).joined, [{ places: ['gpubox'] }])
  await run('serve leave chat --on gpubox')
  await serve('--on gpubox')
})

test('a ban revokes keys in each place, and fails if one does not confirm', async (t) => {
  const { host, run, serve, setDown } = await setUp(t)
  const guests = async () => (await host.keys()).map(({ name }) => name).filter((name) => !name.startsWith('owner.'))
  await serve('--on gpubox')
  await run('serve invite chat carol')
  await run('serve key add dan')
  setDown(true)
  t.regex((await run('ban carol', 120)).stderr, /gpubox has not confirmed that carol has no keys/)
  setDown(false)
  t.regex((await run('ban carol')).stderr, /carol can no longer use your services/)
  t.deepEqual(await guests(), ['dan'])
})

test('a restored machine renews its own access, and revokes keys before the restore is confirmed', async (t) => {
  const { laptop, run, serve } = await setUp(t)
  const file = join(laptop.dataDir, 'services', '.joined.json')
  await serve('--on gpubox')
  const backup = readFileSync(file, 'utf8')
  await run('serve stop chat')
  await serve('--on gpubox')
  await laptop.restartWith(file, backup)
  const entry = { param: { name: 'chat' }, query: {} }
  const check = async () => await responseJson(laptop.client.sharing.joined[':name'].$get(entry))
  t.deepEqual(await check(), { isAdmitted: false })
  await serve('--on gpubox')
  t.deepEqual(await check(), { isAdmitted: true })

  await responseJson(laptop.client.sharing.keys.$post({ json: { name: 'carol' } }))
  await laptop.restartWith(restoredMarkerFile(laptop.dataDir), '{}')
  await run('serve key remove carol')
  t.deepEqual(await laptop.keys(), [])
})

test('a removed deputy is no place, but its keys count until its host is told or given up', async (t) => {
  const { laptop, host, run, serve } = await setUp(t)
  const deputy = deputyViewOf([])
  await laptop.restartWith('deputy.json', JSON.stringify({ deputy, untold: [] }))
  await run('serve key add carol')
  t.regex((await run('serve key remove carol --json', 120)).stdout, /gpubox has not confirmed/)

  await serve('--on other')
  const { invitation } = await responseJson(
    host.client.sharing.invitations.$post({ json: { service: 'chat', name: 'own' } })
  )
  await responseJson(laptop.client.sharing.joined.$post({ json: { invitation, on: '@deputy' } }))
  await run('serve leave chat --on other')
  // What `swarm serve invite` has noted while the host was up.
  const record = join(
    laptop.dir,
    'state/swarm/remote/access',
    (await responseJson(laptop.client.status.$get())).peer,
    'keys'
  )
  mkdirSync(record, { recursive: true })
  writeFileSync(join(record, `${encodeURIComponent(`@deputy:${deputy.host.peer}`)}.place`), '')

  await run('deputy remove --yes')
  t.deepEqual((await laptop.list()).joined, [])
  await serve('--replicas 1')
  await run('serve key add carol')
  t.regex(
    (await run('serve key remove carol', 120)).stderr,
    /not deleted your former deputy[^]*leave SERVICE --on @deputy/
  )
  const successor = await responseJson(
    host.client.sharing.invitations.$post({ json: { service: 'chat', name: 'next' } })
  )
  await responseJson(laptop.client.sharing.joined.$post({ json: { invitation: successor.invitation, on: '@deputy' } }))
  await run('serve leave chat --on @deputy')
  t.like((await laptop.list()).joined, [{ name: 'chat' }], "the next deputy's service stays")
  await run('serve leave chat --on @deputy')
  await run('serve close')
  t.deepEqual(JSON.parse((await run('serve key list --json')).stdout), { keys: [] })
})
