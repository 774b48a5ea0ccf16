/** The compute node reaches only the login node, which only dials out. Laptops are behind NAT. */
import { createHash, randomBytes } from 'node:crypto'
import { statSync } from 'node:fs'
import ava, { type ExecutionContext } from 'ava'
import { refreshCliBundle } from '../../node/app/cli/own-copy.ts'
import type { NodeStatus } from '../../node/jobs/node.ts'
import { relayFile } from '../../node/network/login-relay/file.ts'
import type { TestMachine } from '../rootless/machine.ts'
import { serveWeb } from './_web.ts'
import { eventually, goOnline, Internet } from './internet.ts'
import { NEEDS, test } from './slurm/_test.ts'
import { SlurmCluster, slurmMissing } from './slurm/cluster.ts'

/** The second member sends the dataset to the first. Both need a package and a model from outside. */
const PROGRAM = `
import answer, hashlib, json, os, socket, time, urllib.request
env = os.environ
model = json.load(urllib.request.urlopen(env['HF_ENDPOINT'] + '/a/b/resolve/main/config.json'))
address = env['MASTER_ADDR'], int(env['MASTER_PORT'])
if env['NODE_RANK'] == '0':
    data = socket.create_server(address).accept()[0].makefile('rb').read()
    print('result', answer.VALUE, model['layers'], hashlib.sha256(data).hexdigest())
else:
    while (peer := socket.socket()).connect_ex(address): time.sleep(0.5)
    peer.sendall(open(env['SWARM_DATA'] + '/corpus/text', 'rb').read())
    peer.shutdown(socket.SHUT_WR)
    peer.recv(1)
`
const SIZE = ['--gpus', '0', '--sandbox', 'auto']

const cleanup = new AsyncDisposableStack()
let cluster: SlurmCluster
let internet: Internet
let laptop: TestMachine
let student: TestMachine

ava.before(async (t) => {
  if (slurmMissing().length > 0) return
  t.timeout(600_000)
  await refreshCliBundle()
  cluster = cleanup.adopt(await SlurmCluster.start(), (made) => made.close())
  internet = cleanup.adopt(new Internet(cluster), (made) => made.close())
  await internet.start()
  laptop = await goOnline(await internet.home('laptop'))
  const SWARM_JOIN_TOKEN = (await laptop.ok('token', 'create')).trim()
  const web = await serveWeb(cluster)
  student = await cluster.student({ ...internet.settings, ...web, SWARM_JOIN_TOKEN, SWARM_LEAVE_FREE_GIB: '1' })
})
ava.after.always(() => cleanup.disposeAsync())

async function runsOnTwo(t: ExecutionContext, machine: TestMachine): Promise<void> {
  const text = randomBytes(2 ** 20).toString('hex')
  await machine.write({ 'main.py': PROGRAM, 'requirements.txt': 'answer\n', 'corpus/text': text })
  const flags = ['-y', '--nodes', '2', '--per-node', '--ray', 'none', '--max-time', '5m', '--data', 'corpus=./corpus']
  // On a busy machine, the first answer through a relay can take longer than the default 3 s.
  const printed = await machine.ok('run', ...flags, '--timeout', 'bids=20s', '--', 'python', 'main.py')
  t.regex(printed, new RegExp(`result 42 7 ${createHash('sha256').update(text).digest('hex')}`))
}

test(`${NEEDS} a provider without a way out names the relay, and gives its allocation back`, async (t) => {
  t.timeout(600_000)
  const { code, stderr } = await student.swarm('slurm', 'start', ...SIZE)
  t.not(code, 0)
  t.regex(stderr, /run on the login node: swarm slurm relay/)
  await eventually('an empty queue', async () => (await cluster.login.sh('squeue -h')) === '')
})

test(`${NEEDS} through the relay, a laptop and the login node run jobs with packages, models and data`, async (t) => {
  t.timeout(900_000)
  await student.ok('slurm', 'relay')
  t.is(statSync(relayFile(student.place.env)).mode & 0o077, 0)
  await laptop.invite(await goOnline(student, '--no-offer'))
  await student.ok('slurm', 'start', '--count', '2', ...SIZE)
  await runsOnTwo(t, laptop)
  await runsOnTwo(t, student)
  await student.ok('slurm', 'stop')
  await student.ok('stop')
})

test(`${NEEDS} a friend's job starts a pool's providers behind a relay that was killed and started again`, async (t) => {
  t.timeout(900_000)
  const { pid } = JSON.parse(await student.ok('slurm', 'relay', '--json')) as { pid: number }
  await cluster.login.sh(`kill -9 ${pid}`)
  await student.ok('slurm', 'relay')
  const friend = await goOnline(await internet.home('friend'))
  await laptop.invite(friend)
  await student.ok('slurm', 'pool', '--max', '2', ...SIZE)
  await eventually('the pool', async () => /pool.*relays 1/.test((await friend.swarm('providers', '-w')).stdout))
  await runsOnTwo(t, friend)
  const pool = await student.json<NodeStatus>(
    'status',
    '--data-dir',
    `${student.place.home}/.local/share/swarm/slurm/pool`
  )
  t.is(pool.reach?.relays.length, 1, 'connections from compute nodes do not make the login node public')
  await student.ok('slurm', 'stop')
  t.regex(await student.ok('slurm', 'relay', '--stop'), /has stopped/)
})
