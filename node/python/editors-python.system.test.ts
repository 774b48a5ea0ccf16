/** What editors such as VS Code ask of the SSH server in a job: a script over standard input, and a shared connection. */
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { findEnvironment } from '../lease/environment/environment.ts'
import { hasSshPackage, sshPackageFolder } from '../lease/environment/ssh-package.ts'

const SERVER = fileURLToPath(new URL('./_swarm_attach/ssh.py', import.meta.url))
const environment = await findEnvironment()
const isMissing =
  environment === undefined || !hasSshPackage(environment) || spawnSync('ssh', ['-V']).error !== undefined
const it = isMissing ? test.skip : test

const NEEDS = isMissing ? ' [needs ssh and `swarm setup`]' : ''
const NO_CHECK = ['StrictHostKeyChecking=no', 'UserKnownHostsFile=/dev/null']

/** Returns the port of a server. */
async function startServer(t: ExecutionContext): Promise<string> {
  const python = join(environment?.path ?? '', 'bin', 'python')
  const env = { ...process.env, PYTHONPATH: sshPackageFolder(environment!) }
  const server = spawn(python, [SERVER], { env, stdio: ['ignore', 'pipe', 'inherit'] })
  t.teardown(() => server.kill('SIGKILL'))
  const [port] = (await once(server.stdout, 'data')) as [Buffer]
  return String(port).trim()
}

it(`a client without the newest ciphers, hashes and keys gets in${NEEDS}`, async (t) => {
  const port = await startServer(t)
  for (const [cipher, hash, key, exchange] of [
    ['aes256-ctr', 'hmac-sha2-256', 'ssh-ed25519', 'curve25519-sha256@libssh.org'],
    ['aes128-ctr', 'hmac-sha1', 'ecdsa-sha2-nistp256', 'diffie-hellman-group14-sha1']
  ] as const) {
    const options = [...NO_CHECK, `HostKeyAlgorithms=${key}`, `KexAlgorithms=${exchange}`].flatMap((one) => ['-o', one])
    const asked = ['-F', '/dev/null', '-c', cipher, '-m', hash, ...options, '-p', port, 'job@127.0.0.1', 'echo in']
    t.is((await promisify(execFile)('ssh', asked)).stdout, 'in\n')
  }
})

it(`an editor installs its server by a script, and reaches ports and unix sockets over the same connection${NEEDS}`, async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-editor-'))
  t.teardown(async () => await rm(folder, { recursive: true, force: true }))
  const [atPort, atSocket] = ['port', 'socket'].map((name) =>
    createServer((socket) => socket.end(`from the ${name}`))
  ) as [ReturnType<typeof createServer>, ReturnType<typeof createServer>]
  await once(atPort.listen(0, '127.0.0.1'), 'listening')
  await once(atSocket.listen(join(folder, 'editor')), 'listening')
  t.teardown(() => [atPort, atSocket].map((server) => server.close()))

  const port = await startServer(t)

  const master = join(folder, 'master')
  const shared = ['-F', '/dev/null', '-S', master, '-p', port, 'job@127.0.0.1']
  const options = [...NO_CHECK, 'ExitOnForwardFailure=yes']
  const forwards = [
    `${join(folder, 'a')}:127.0.0.1:${(atPort.address() as AddressInfo).port}`,
    `${join(folder, 'b')}:${join(folder, 'editor')}`
  ]
  // It goes to the background once it is connected and listens.
  const flags = [
    '-M',
    '-f',
    '-N',
    ...options.flatMap((option) => ['-o', option]),
    ...forwards.flatMap((to) => ['-L', to])
  ]
  const opened = spawn('ssh', [...flags, ...shared], { stdio: 'ignore' })
  t.deepEqual(await once(opened, 'exit'), [0, null])
  t.teardown(async () => await promisify(execFile)('ssh', ['-O', 'exit', ...shared]))

  const script = spawn('ssh', ['-T', ...shared, 'bash'], { stdio: ['pipe', 'pipe', 'inherit'] })
  const ended = once(script, 'exit')
  script.stdin.end('read -r line\nwhat it reads is the next line\necho "$line"\nexit 7\n')
  t.is(await text(script.stdout), 'what it reads is the next line\n')
  t.deepEqual(await ended, [7, null])
  t.is(await text(connect(join(folder, 'a'))), 'from the port')
  t.is(await text(connect(join(folder, 'b'))), 'from the socket')
})
