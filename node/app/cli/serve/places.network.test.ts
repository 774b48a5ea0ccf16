/** The `serve` commands with a service on an SSH host, whose `ssh` is a script, and a standby on this machine. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { swarmVersion } from '../../../core/installation.ts'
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
  const server = await serveApi(node, { ...options, onFault: (error) => t.log(error) })
  t.teardown(async () => {
    await server.close()
    peer.close()
  })
  const client = apiClient(socket)
  const list = async () => await responseJson(client.services.$get())
  const keys = async () => (await responseJson(client.sharing.keys.$get())).keys
  return { ...place, client, list, keys }
}

async function setUp(t: ExecutionContext) {
  t.timeout(300_000)
  const laptop = await startNode(t)
  const host = await startNode(t)
  const bin = join(laptop.dir, 'bin')
  const downFile = join(laptop.dir, 'down')
  mkdirSync(bin)
  const script = `#!/bin/sh
[ -e '${downFile}' ] && exit 255
SWARM_DATA_DIR='${host.dataDir}' exec '${process.execPath}' -- '${MAIN}' remote-host
`
  writeFileSync(join(bin, 'ssh'), script, { mode: 0o755 })
  const env = { ...laptop.env, PATH: `${bin}:${laptop.env['PATH']}` }
  const run = async (line: string, code = 0) => {
    const ended = await swarm(line.split(' '), { cwd: laptop.workDir, env })
    t.is(ended.code, code, `${line}: ${ended.stderr}`)
    return ended
  }
  const serve = async (flags: string, code = 0) =>
    await run(`serve --name chat --detach --yes --only anyone ${flags} -- python train.py`, code)
  const setDown = (isDown: boolean): void => (isDown ? writeFileSync(downFile, '') : rmSync(downFile))
  return { laptop, host, run, serve, setDown }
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

  t.regex((await serve('--replicas 2', 2)).stderr, /repeat the command with --on gpubox/)
  t.deepEqual((await laptop.list()).services, [])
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
  await serve('--on gpubox --replicas 0..1')
  t.like((await laptop.list()).joined, [{ places: ['@here', 'gpubox'] }])
  t.regex((await run('serve invite chat carol')).stdout, /^swarm-invitation-[^,]+,swarm-invitation-[^,]+$/)
  const listed = JSON.parse((await run('serve key list --json')).stdout) as { keys: Array<Record<string, string>> }
  t.deepEqual(
    listed.keys.map(({ name, on }) => `${name} ${on}`),
    ['carol undefined', 'carol gpubox']
  )

  setDown(true)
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
