/**
 * `--per-node`, which runs the command on every provider: ranks that meet, fail, wait, are lost or run out of memory.
 */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

let stage: Stage
test.before(async () => {
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 2, requesters: 1, seed: 14, memoryMib: 800 })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

/**
 * Connects the two ranks by name at rank 0's port, and then succeeds, fails, runs out of memory or goes on, as $MODE
 * says.
 */
const MEETING = `
import os, socket, subprocess, sys, time
rank, count, port = (int(os.environ[name]) for name in ('SWARM_NODE_RANK', 'SWARM_NUM_NODES', 'MASTER_PORT'))
mine = os.environ['SWARM_NODE_IPS'].split(',')[rank]
assert socket.gethostbyname(socket.gethostname()) == mine
if rank == 0:
    assert os.environ['MASTER_ADDR'] == mine
    server = socket.create_server((mine, port))
    peer, _ = server.accept()
    peer.sendall(b'x')
else:
    while True:
        try: peer = socket.create_connection(('rank0', port), 5); break
        except OSError: time.sleep(0.05)
    peer.settimeout(None)
    peer.recv(1)
open(os.path.join(os.environ['SWARM_OUTPUT'], 'rank.txt'), 'w').write(str(rank))
print('met as', rank, 'of', count, 'with', os.environ['PET_NNODES'], os.environ['SECRET'], flush=True)
mode = os.environ.get('MODE', '')
if mode == 'fail' and rank == 1: sys.exit(5)
if mode == 'oom' and rank == 1:
    eater = 'x = []\\nwhile True: x.append(bytearray(20_000_000))'
    print('a child ended with', subprocess.run([sys.executable, '-c', eater]).returncode, flush=True)
    peer.close()
    sys.exit(1)
if mode != '':
    step = 0
    while mode == 'fail' or rank == 0 or peer.recv(1):
        print('step', step, flush=True)
        step += 1
        if rank == 0 and mode == 'oom' and peer.recv(1) == b'': sys.exit(7)
        time.sleep(0.1)
    sys.exit(7)
`

/** Starts an actor that uses up the memory of the other member. The program itself only sees that the actor died. */
const HUNGRY = `
import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy
ray.init()
mine = ray.get_runtime_context().get_node_id()
other = next(node['NodeID'] for node in ray.nodes() if node['NodeID'] != mine)
@ray.remote(num_cpus=0, scheduling_strategy=NodeAffinitySchedulingStrategy(other, soft=False))
class Eater:
    def eat(self):
        eaten = []
        while True: eaten.append(bytearray(20_000_000))
ray.get(Eater.remote().eat.remote())
`

/**
 * Rank 0 does not listen. The other ranks try to reach it for 2 s, as torch's rendezvous does for 5 minutes, and longer if its
 * machine does not answer at all.
 */
const LONELY = `
import os, signal, socket, sys, time
rank, count = int(os.environ['SWARM_NODE_RANK']), int(os.environ['SWARM_NUM_NODES'])
master = (os.environ['MASTER_ADDR'], int(os.environ['MASTER_PORT']))
print('rank', rank, 'of', count, flush=True)
if rank == 0 and count > 1: signal.pause()
until = time.monotonic() + 2
while count > 1:
    try: socket.create_connection(master, 1)
    except OSError as error:
        if time.monotonic() > until and isinstance(error, ConnectionRefusedError):
            sys.exit(f'TimeoutError: no rank 0 at {master[0]}:{master[1]}: {error.strerror}')
        time.sleep(0.1)
`

async function perNode(mode: string, ...more: string[]) {
  const output = stage.output()
  const flags = ['--nodes', '2', '--per-node', '--env', `MODE=${mode}`, '--env', 'SECRET=only-theirs', ...more]
  const args = ['run', ...flags, '--memory', '800MB', '--working-dir', stage.folder(MEETING), '--output', output]
  return { output, run: stage.start(stage.requester, [...args, '--', 'python', 'main.py']) }
}

it(`${NEEDS} every provider runs a rank; ranks reach each other by name, and their logs and results come back together`, async (t) => {
  const { output, run } = await perNode('')
  const { code, stdout, stderr } = await run.ended
  t.is(code, 0, stderr)
  t.is(stdout.match(/^met as \d of 2 with 2 only-theirs$/gm)?.length, 2, stdout)
  const log = (await stage.swarm(stage.requester, 'logs', /j-[0-9a-f]{16}/.exec(stderr)![0])).stdout
  const lines = [...log.matchAll(/^\[(\S+)\] +met as (\d) of 2 with 2 only-theirs$/gm)]
  for (const [, provider = '', rank = ''] of lines) t.is(readFileSync(join(output, provider, 'rank.txt'), 'utf8'), rank)
  t.deepEqual(lines.map(([, , rank]) => rank).sort(), ['0', '1'])
  t.regex(readFileSync(join(output, 'log.txt'), 'utf8'), /^\(rank 0, ip=100\.64\.0\.1\) met as 0/m)
  t.regex(stderr, /exited with 0 on all 2 members/)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} the first rank that fails decides the exit code, and the others are stopped`, async (t) => {
  const { run } = await perNode('fail', '--ray', 'none')
  const { code, stderr } = await run.ended
  t.is(code, 5, stderr)
  t.regex(stderr, /the program exited with 5 on \S+  after/)
  t.regex(stderr, /last lines:\n +met as 1 of 2/)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} if ranks do not find each other, the one that gave up is named with its last lines, and the waiting one is stopped`, async (t) => {
  const { code, stderr } = await stage.swarm(stage.requester, ...stage.program(LONELY, ['--nodes', '2', '--per-node']))
  t.is(code, 1, stderr)
  t.regex(stderr, /the program exited with 1 on \S+  after/)
  t.regex(stderr, /last lines:[^]*TimeoutError: no rank 0 at 100\.64\.0\.\d+:\d+: Connection refused/)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} a Slurm script for one node gets no message about --per-node`, async (t) => {
  const dir = stage.folder('#!/usr/bin/env python3\n#SBATCH --mem=300M\n')
  const flags = ['--dry-run', '--working-dir', dir]
  const { code, stderr } = await stage.swarm(stage.requester, 'run', ...flags, 'sbatch', `${dir}/main.py`)
  t.is(code, 0, stderr)
  t.notRegex(stderr, /--per-node/)
})

it(`${NEEDS} with one node the program is rank 0 of 1, and a message says so before it starts`, async (t) => {
  const { code, stdout, stderr } = await stage.swarm(stage.requester, ...stage.program(LONELY, ['--per-node']))
  t.is(code, 0, stderr)
  t.regex(stderr, /--per-node with one node: the program is started once, as rank 0 of 1/)
  t.regex(stdout, /rank 0 of 1$/m)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} if a rank's provider is killed, the job ends with the provider's name and the last lines`, async (t) => {
  const { run } = await perNode('kill')
  await run.waitFor('stdout', /step 9$/m)
  const job = await run.job()
  const { members } = await stage.view(stage.requester, job)
  const lost = stage.byPeer(members.find(({ roles }) => roles.includes('head'))?.peer)
  await stage.testnet.kill(lost)
  const { code, stdout, stderr } = await run.ended
  t.is(code, 123, stderr)
  t.regex(stderr, new RegExp(`lost the provider ${lost.name}: silent`))
  const last = stdout.match(/step \d+$/gm)?.at(-1)
  t.regex(stderr, new RegExp(`last lines:[^]*${last}$`, 'm'))
  await stage.testnet.start(lost)
  await stage.waitForProviders()
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} out of memory is reported as the cause, both for a child process and for an actor on another provider`, async (t) => {
  const child = await (await perNode('oom', '--ray', 'none')).run.ended
  t.true(child.code === 1 || child.code === 7, child.stderr)
  t.regex(child.stderr, /the program failed on \S+: out of memory: limit 800 MiB/)
  const args = ['run', '--nodes', '2', '--memory', '800MB', '--working-dir', stage.folder(HUNGRY), '--json']
  const actor = await stage.swarm(stage.requester, ...args, '--output', stage.output(), '--', 'python', 'main.py')
  t.is(actor.code, 1, actor.stderr)
  t.like(JSON.parse(actor.stdout), { outcome: { cause: 'out-of-memory', detail: 'out of memory: limit 800 MiB' } })
  const { job, outcome } = JSON.parse(actor.stdout) as { job: string; outcome: { peer: string } }
  const view = await responseJson(stage.testnet.client(stage.requester).jobs[':job'].$get({ param: { job } }))
  const starved = view.members.find(({ peer }) => peer === outcome.peer)
  t.deepEqual(starved?.roles, ['head'], 'the provider of the actor is named')
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

const TWO_STREAMS = `
import sys
for n in range(300):
    print('{"n": ', end='', flush=True)
    print('warning', n, file=sys.stderr, flush=True)
    print(n, '}', flush=True)
`

it(`${NEEDS} --quiet keeps stdout and stderr apart, with ranks or without, and the log has both and nothing else`, async (t) => {
  const local = spawnSync('python3', ['-c', TWO_STREAMS], { encoding: 'utf8' })
  const lines = (text: string): string[] => text.split('\n').sort()
  const quiet = async (...flags: string[]) => {
    const output = stage.output()
    const where = ['--ray', 'none', '--memory', '800MB', '--working-dir', stage.folder(TWO_STREAMS), '--output', output]
    const ended = await stage.swarm(stage.requester, 'run', '--quiet', ...flags, ...where, '--', 'python', 'main.py')
    t.is(ended.code, 0, ended.stderr)
    return { ...ended, log: readFileSync(join(output, 'log.txt'), 'utf8') }
  }
  const alone = await quiet('--name', 'streams')
  t.deepEqual([alone.stdout, alone.stderr], [local.stdout, local.stderr])
  t.is(alone.log.replaceAll(/warning \d+\n/g, ''), local.stdout)
  t.is(alone.log.match(/warning \d+\n/g)?.join(''), local.stderr)
  t.is((await stage.swarm(stage.requester, 'job', 'logs', '--raw', 'streams')).stdout, alone.log)

  const ranks = await quiet('--nodes', '2', '--per-node')
  t.deepEqual(lines(ranks.stdout), lines(local.stdout.repeat(2)))
  t.deepEqual(lines(ranks.stderr), lines(local.stderr.repeat(2)))
  t.deepEqual(lines(ranks.log.replaceAll(/^\(rank .*?\) /gm, '')), lines(ranks.stdout + ranks.stderr))
})

it(`${NEEDS} no program starts if the setup script fails on another member, however late`, async (t) => {
  const setup = 'if [ $SWARM_NODE_RANK = 1 ]; then sleep 1; echo no compiler; (exit 7); fi; echo fine'
  for (const mode of [[], ['--per-node']]) {
    const flags = ['--nodes', '2', '--setup', setup, ...mode]
    const { code, stdout, stderr } = await stage.swarm(stage.requester, ...stage.program('print("began")', flags))
    t.is(code, 7, stderr)
    t.regex(stderr, /the setup script failed on \S+: exit code 7/)
    t.regex(stdout + stderr, /no compiler/)
    t.notRegex(stdout, /began/)
  }
})

/** Calls the launch agent as `mpirun` does. `launchers.system.test.ts` has the real ones. */
const LAUNCHING = `
import os, socket, subprocess
first, second = open(os.environ['HYDRA_HOST_FILE']).read().split()
there = subprocess.run([os.environ['HYDRA_LAUNCHER_EXEC'], second, 'echo $SWARM_NODE_RANK $SECRET;', 'exit 7'], capture_output=True, text=True)
print('from', os.environ['SWARM_NODE_RANK'], 'code', there.returncode, there.stdout + there.stderr)
if os.environ['SWARM_NODE_RANK'] == '1': print('closed:', socket.create_connection((first, 20082), 30).recv(1) == b'')
`

it(`${NEEDS} only the first member can start MPI's daemons on the others`, async (t) => {
  const flags = ['--nodes', '2', '--per-node', '--quiet', '--env', 'SECRET=theirs']
  const { code, stdout, stderr } = await stage.swarm(stage.requester, ...stage.program(LAUNCHING, flags))
  t.is(code, 0, stderr)
  t.regex(stdout, /^from 0 code 7 1 theirs$/m)
  t.regex(stdout, /^from 1 code 126 .*second MPI world\. Remove --per-node/m)
  t.regex(stdout, /^closed: True$/m)
})

it(`${NEEDS} a Slurm script's end time counts the setup, and the list of jobs names its file`, async (t) => {
  const dir = stage.folder(
    '#!/bin/sh\n#SBATCH --mem=300M -t 10 --signal=B:USR1\necho limit $((SLURM_JOB_END_TIME - $(cat began)))\n'
  )
  const flags = ['--working-dir', dir, '--setup', 'date +%s > began; sleep 2']
  const { code, stdout, stderr } = await stage.swarm(stage.requester, 'run', ...flags, 'sbatch', `${dir}/main.py`)
  t.is(code, 0, stderr)
  t.regex(stdout, /limit (5\d\d|600)$/m)
  t.regex((await stage.swarm(stage.requester, 'ps')).stdout, /  \/\S+\/main\.py$/m)
})
