/** A host runs, stops, restarts and deletes a friend's deputy. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import ava from 'ava'
import type { ProviderView } from '../../node/jobs/node.ts'
import { canRun, NEEDS, test } from '../guarantees/_test.ts'
import { output, type Variables } from '../rootless/command.ts'
import { DeputyLab, SMALL_JOB } from './_lab.ts'

let lab: DeputyLab

ava.before(async () => {
  if (!canRun) return
  lab = new DeputyLab()
  await lab.up({ env: (name): Variables => (name === 'host' ? { SWARM_DEPUTY_IDLE_MS: '5s' } : {}) })
})
ava.after.always(async () => await (lab as DeputyLab | undefined)?.down())

const GATED = 'echo begun >> runs.txt; until [ -e /tmp/go ]; do sleep 0.2; done'
/** Asks the proxy in the deputy's network namespace for a connection, and prints all that comes back. */
const CONNECT = `import socket, sys
proxy = socket.create_connection(("127.0.0.1", 3128), timeout=30)
proxy.sendall(f"CONNECT {sys.argv[1]} HTTP/1.1\\r\\nhost: proxy\\r\\n\\r\\nfrom the deputy".encode())
print(proxy.makefile(errors="replace").read())`

const submit = async (name: string, ...rest: string[]): Promise<string> =>
  await lab.laptop.ok('run', '-dy', `--name=${name}`, '--wait=10m', ...SMALL_JOB, ...rest)
const read = (path: string): Buffer => readFileSync(join(lab.laptop.place.project, path))
const leases = async (): Promise<ProviderView['leases']> =>
  (await lab.machine('gpu').json<ProviderView>('provider')).leases

function proportionalMib(pids: number[]): number {
  const kib = pids.map((pid) => Number(/^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1]))
  return Math.round(kib.reduce((sum, each) => sum + each, 0) / 1024)
}

test(`${NEEDS} a job finishes while the laptop is off, and the idle deputy then has no process`, async (t) => {
  const { laptop } = lab
  await laptop.write({ 'main.py': "open('answer.txt', 'w').write('42')\n" })
  const submitted = await laptop.swarm('run', '-dy', '--name=first', ...SMALL_JOB, '--', 'python', 'main.py')
  t.is(submitted.code, 0, submitted.stderr + lab.deputyLogs())
  t.regex(submitted.stderr, /close/)
  t.log(`a running deputy uses ${proportionalMib(lab.deputyPids())} MiB`)
  await lab.stop(laptop)
  await lab.until('the deputy to stop', async () => (await lab.deputies())[0]?.state === 'idle', 90_000)
  t.like(await lab.deputies(), [{ name: 'laptop', uncollected: 1 }])
  await lab.until('its processes to end', () => lab.deputyPids().length === 0)
  await lab.start(laptop)
  await laptop.ok('job', 'result', 'first', '--output', 'first')
  t.is(readFileSync(join(laptop.place.project, 'first/gpu/answer.txt'), 'utf8'), '42')
})

test(`${NEEDS} work continues after the deputy and its host are killed, and runs once`, async (t) => {
  const { laptop, host } = lab
  await submit('gated', '--', GATED)
  await submit('later', '--after=gated', '--', 'cp runs.txt later.txt')
  await lab.until('the job to run', async () => (await laptop.swarm('job', 'exec', 'gated', '--', 'true')).code === 0)
  await lab.stop(laptop)
  const [pid = 0] = lab.deputyPids()
  t.true(pid > 1)
  process.kill(pid, 'SIGKILL')
  await lab.until('a new process', () => lab.deputyPids().some((each) => each !== pid))
  await lab.kill(host)
  await lab.until('the deputy to end with its host', () => lab.deputyPids().length === 0)
  // As if a job had taken its usual uid at its last start.
  const [folder = ''] = lab.deputyFolders()
  const record = JSON.parse(readFileSync(join(folder, 'record.json'), 'utf8')) as { uid: number }
  await output(['chown', '-hR', String(record.uid + 1), join(folder, 'home')])
  writeFileSync(join(folder, 'record.json'), JSON.stringify({ ...record, uid: record.uid + 1 }))
  await lab.start(host)
  await lab.until('the deputy to return', async () => (await lab.deputies())[0]?.state === 'busy')
  await lab.start(laptop)
  await laptop.ok('job', 'exec', 'gated', '--', 'touch', '/tmp/go')
  await laptop.ok('job', 'wait', 'later')
  t.is(String(read('later.txt')), 'begun\n')
  await laptop.ok('job', 'result', 'gated', '--output', 'gated')
  t.is(String(read('gated/gpu/runs.txt')), 'begun\n')
})

test(`${NEEDS} a study installs Optuna through the gateway`, async (t) => {
  const { laptop } = lab
  const job = { command: 'python trial.py', cpus: 0.1, memory: '700MB', ray: 'none' }
  const study = { name: 'search', job, space: { rate: { type: 'log', min: 0.1, max: 1 } }, metric: 'loss', trials: 1 }
  await laptop.write({
    'trial.py': 'from swarm import trial\ntrial.report(1, loss=0.25)\n',
    'study.yaml': JSON.stringify({ ...study, searcher: { name: 'tpe' } })
  })
  await laptop.ok('tune', '--detach', '--yes', 'study.yaml')
  const { code, stdout, stderr } = await laptop.swarm('tune', 'watch', 'search')
  t.is(code, 0, stdout + stderr)
  t.regex(await output(['ls', join(lab.deputyFolders()[0]!, 'home/.local/share/swarm/environments')]), /optuna/)
})

test(`${NEEDS} the gateway connects to another server only once the owner lists it`, async (t) => {
  let received = ''
  const server = createServer((socket) =>
    socket.on('error', () => {}).once('data', (data) => socket.end((received += String(data))))
  )
  t.teardown(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const target = `127.0.0.1:${(server.address() as AddressInfo).port}`
  await submit('waiting', '--working-dir=none', '--', GATED)
  const ask = async (): Promise<string> =>
    await output(['nsenter', '-n', '-t', String(lab.deputyPids()[0]), '/usr/bin/python3', '-c', CONNECT, target])
  t.regex(await ask(), /^HTTP\/1.1 403/)
  t.notRegex(received, /from the deputy/)
  await lab.host.ok('provider', 'set', '--data-hosts', `friends,${target}`)
  t.regex(await ask(), /^HTTP\/1.1 200.*from the deputy/s)
  await lab.laptop.ok('cancel', 'waiting')
})

test(`${NEEDS} a large file goes to the provider and back`, async (t) => {
  const content = randomBytes(48 << 20)
  writeFileSync(join(lab.laptop.place.project, 'large.bin'), content)
  const startedMs = performance.now()
  await submit('large', '--', 'cp large.bin copy.bin')
  await lab.laptop.ok('job', 'wait', 'large')
  await lab.laptop.ok('job', 'result', 'large', '--output', 'large')
  t.log(`48 MiB took ${Math.round(performance.now() - startedMs)} ms; ${proportionalMib(lab.deputyPids())} MiB`)
  t.true(read('large/gpu/copy.bin').equals(content))
})

test(`${NEEDS} the owner removes a deputy, and its job ends`, async (t) => {
  await submit('doomed', '--working-dir=none', '--', GATED)
  await lab.until('a lease', async () => (await leases()).length > 0)
  await lab.host.ok('provider', 'deputies', 'remove', 'laptop')
  await lab.until('the deletion', () => lab.deputyFolders().length === 0, 30_000)
  await lab.until('the lease to end', async () => (await leases()).length === 0, 30_000)
  t.deepEqual(await lab.deputies(), [])
})
