/**
 * All that a guest can reach besides the host's node: a web site with its name server, a package index, a mirror of
 * Debian, and a registry. Usage, in a new network namespace: `node _servers-main.ts FOLDER`. It prints `ready`.
 */
import { execFileSync, fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { testMirror } from '../../node/files/debian/_mirror.ts'
import { savedImages } from '../../node/files/images/file/_saved.ts'
import { makeWheels, serveIndex } from '../../node/lease/environment/_index.ts'
import { toolsImage } from '../local/_images.ts'
import { ipBatch } from '../local/command.ts'
import { HOST, IMAGE, INDEX_PORT, INTERNET, MIRROR_PORT, REGISTRY, TAP, WEB_NAME } from './addresses.ts'

const [folder = ''] = process.argv.slice(2)

/** Makes a server on loopback a part of the internet. */
function publish(url: string, port: number): void {
  createServer((client) => {
    const server = connect(Number(new URL(url).port), '127.0.0.1')
    client.on('error', () => server.destroy()).pipe(server)
    server.on('error', () => client.destroy()).pipe(client)
  }).listen(port, INTERNET)
}

// The veth pair keeps the bridge up while the guest is off, so that the host's node keeps its address.
await ipBatch([
  'link set lo up',
  `addr add ${INTERNET}/32 dev lo`,
  'link add lan up type bridge',
  `addr add ${HOST}/24 dev lan`,
  'link add plug up master lan type veth peer name socket',
  'link set socket up',
  `tuntap add ${TAP} mode tap`,
  `link set ${TAP} master lan up`
])

const world = fork(new URL('../../node/machine/egress/_world.ts', import.meta.url), [
  INTERNET,
  `${WEB_NAME}=${INTERNET}`
])
await once(world, 'message')

const wheels = makeWheels(join(folder, 'wheels'), [
  { name: 'greeter', version: '1.2', sizeBytes: 100_000, needs: 'greeted' },
  { name: 'greeted', version: '3.4', sizeBytes: 1000 }
])
publish((await serveIndex(wheels)).settings.PIP_INDEX_URL, INDEX_PORT)

const program = (name: string, line: string) => [
  { path: `./usr/bin/${name}`, content: `#!/bin/sh\n${line}\n`, mode: 0o755 }
]
const mirror = await testMirror([
  { name: 'greet', fields: { Depends: 'greeted' }, files: program('greet', 'echo "good morning, $(greeted)"') },
  { name: 'greeted', files: program('greeted', 'echo world') }
])
publish(mirror.url, MIRROR_PORT)

const config = join(folder, 'registry.yml')
const archive = join(folder, 'image.tar')
const storage = { filesystem: { rootdirectory: join(folder, 'registry') } }
writeFileSync(config, JSON.stringify({ version: '0.1', log: { level: 'error' }, storage, http: { addr: REGISTRY } }))
spawn('setpriv', ['--pdeathsig', 'KILL', 'docker-registry', 'serve', config], { stdio: 'inherit' })
writeFileSync(archive, savedImages('docker', [toolsImage('hello from the registry')], ['tools:1']))
const copy = ['copy', '--quiet', '--retry-times=5', '--dest-tls-verify=false', `docker-archive:${archive}`]
execFileSync('skopeo', [...copy, `docker://${IMAGE}`], { stdio: 'inherit' })
console.log('ready')
