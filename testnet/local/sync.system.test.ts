/** `--sync local --min-nodes` on real nodes, with a program that reports what `_swarm_sync` would. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import type { JobView } from '../../node/jobs/job.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

/** Rank 1 finishes once a replacement has connected and the connection of rank 2 has closed. */
const TRAINING = `
import os, signal, socket, time
from _swarm_sync.notices import tell_node
from swarm import storage
rank, hosts = int(os.environ['SWARM_NODE_RANK']), os.environ['SWARM_NODE_IPS'].split(',')
assert (os.environ['SWARM_SYNC'], os.environ['SWARM_SYNC_MIN_NODES'], len(hosts)) == ('local', '2', 3)
server = socket.create_server((hosts[rank], 19000))
def dial(host):
    for _ in range(600):
        try: return socket.create_connection((host, 19000))
        except OSError: time.sleep(0.1)
def write(name): open(os.path.join(os.environ['SWARM_OUTPUT'], name), 'w').close()
if os.environ.get('SWARM_SYNC_REPLACEMENT') == '1':
    print('replacement for', rank, 'reads', storage.get('checkpoint'), flush=True)
    storage.put('checkpoint', b'wrong')
    write('wrong')
    links = [dial(host) for host in hosts[1:]]
    tell_node('started')
    links[0].recv(1)
    raise SystemExit
if rank == 0: storage.put('checkpoint', b'first')
if rank == 1: other, _ = server.accept()
if rank == 2:
    link = dial(hosts[1])
    signal.signal(signal.SIGTERM, lambda *_: link.send(b'T'))
tell_node('started')
print('training', rank, flush=True)
if rank != 1: time.sleep(600)
replacement, _ = server.accept()
print('rank 2 said', other.recv(1), 'and the storage has', storage.get('checkpoint'), flush=True)
tell_node('lost', rank=2, replacement=0, left=2)
write('swarm-weights.pt')
tell_node('note', text='a third of the data was not seen')
tell_node('saved')
`

let stage: Stage

test.before(async () => {
  // Three of the six pairs use streams.
  const env = (index: number) => ({ SWARM_MESH: index === 1 ? 'streams' : 'auto' })
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 4, requesters: 1, seed: 53, env })
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} the lead is killed and a member is taken back, while a replacement joins the same attempt`, async (t) => {
  const { requester, testnet } = stage
  const run = start(TRAINING, '--nodes', '3', '--min-nodes', '2', '--sync', 'local', '--json')
  const job = await run.job()
  await run.waitFor('stderr', /(training \d[\s\S]*){3}/)
  const { members, attempt } = await stage.view(requester, job)
  const at = (rank: number) => stage.byPeer(members[rank]?.peer)
  await testnet.kill(at(0))
  await stage.waitForJobEvent(requester, job, 'job:member-joined')
  await run.waitFor('stderr', /replacement for 0 reads b'first'/)
  await stage.swarm(at(2), 'provider', 'end', job)
  const { code, stdout, stderr } = await run.ended
  t.is(code, 125, stderr)
  t.regex(stderr, /rank 0 was lost[\s\S]*--accept-loss/)
  const { view } = JSON.parse(stdout) as { view: JobView }
  t.is(view.attempt, attempt)
  t.deepEqual(readdirSync(view.output).sort(), [at(1).name, 'log.txt'].sort())
  const folder = join(view.output, at(1).name)
  t.deepEqual(readdirSync(folder), ['swarm-weights.pt'])
  t.true(view.sync?.notes.includes(`the final weights are in ${folder}`), stdout)
  const log = readFileSync(join(view.output, 'log.txt'), 'utf8')
  t.deepEqual(log.match(/training \d/g)?.sort(), ['training 0', 'training 1', 'training 2'])
  t.regex(log, /rank 2 said b'' and the storage has b'first'/)
  for (const text of [stderr, (await stage.swarm(requester, 'job', 'show', job)).stdout])
    t.regex(text, /a third of the data was not seen/)
  await testnet.start(at(0))
  await stage.waitForProviders()
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} the summary says if --sync had no effect`, async (t) => {
  const { code, stderr } = await start('pass', '--nodes', '2', '--sync', 'compressed').ended
  t.is(code, 0, stderr)
  t.regex(stderr, /--sync had no effect: the program did not train/)
})

function start(program: string, ...flags: string[]): ReturnType<Stage['start']> {
  const places = ['--working-dir', stage.folder(program), '--output', stage.output()]
  return stage.start(stage.requester, ['run', ...flags, '--memory', '300MB', ...places, '--', 'python', 'main.py'])
}
