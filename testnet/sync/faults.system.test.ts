/** `--sync local` when members die, hang and join. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { allEqual, near, SLOPE, suite } from './_scripts.ts'
import { resultsOf } from './ranks.ts'

const { test, close } = suite()
ava.after.always(close)

const tolerant = (script: string, env = {}) =>
  ({ mode: 'local', nodes: 3, script: SLOPE + script, env: { SWARM_SYNC_MIN_NODES: '2', SIZE: '8', ...env } }) as const

test('without rank 0 the others finish, save the weights, and say what is missing', async (t, lab) => {
  const { ranks } = lab.start(
    tolerant(`
train(50, 1)
level()
dist.barrier()
if rank == 0: die()
train(50, 1)
count = torch.tensor(10)
dist.all_reduce(count)
if rank == 0: torch.save(net.state_dict(), "model.pt")
if rank == 1: assert 0.45 < torch.load("swarm-checkpoint.pt")["weight"].mean() < 0.8
dist.destroy_process_group()
saved = torch.load("swarm-weights.pt")["weight"] if rank == 1 else net.weight
result([saved.mean().item(), count.item()])`)
  )
  const results = await resultsOf<number[]>(ranks.slice(1))
  allEqual(t, results)
  near(t, results[0]?.[0], 1)
  t.is(results[0]?.[1], 30)
  t.regex(ranks[1]!.log, /lost rank 0, so about 17% of the data was not seen/)
  t.regex(ranks[1]!.log, /approximated: all_reduce at train\.py:\d+ was scaled up/)
  t.regex(
    ranks[1]!.log,
    /not among the results, such as: train\.py:\d+ torch\.save\(net\.state_dict\(\), 'model\.pt'\)/
  )
})

for (const channel of ['round', 'group'])
  test(`a ${channel} message that reached only one survivor counts for all`, async (t, lab) => {
    const { ranks } = lab.start(
      tolerant(`
from _swarm_sync.local.mesh import Mesh
send = Mesh.send
def send_to_one_and_die(mesh, key, message, origin):
    if not key.startswith("${channel}") or message.payload.startswith(b"{"):
        return send(mesh, key, message, origin)
    with mesh.changed:
        del mesh.peers[0]
        send(mesh, key, message, origin)
        mesh.peers[1].lanes[message.lane].close(drain=True)
        die()
train(1)
if rank == 2: Mesh.send = send_to_one_and_die
train(9)
total = torch.tensor(10.0 ** rank)
dist.all_reduce(total)
result([level(), total.item()])`)
    )
    allEqual(t, await resultsOf(ranks.slice(0, 2)))
  })

test('a stopped member is excluded, and does not train on alone when it continues', async (t, lab) => {
  const script = 'train(20, 1)\nif rank == 1: os.kill(os.getpid(), signal.SIGSTOP)\ntrain(80, 1)\nresult(level())'
  const [first, stopped, last] = lab.start(tolerant(script, { SWARM_SYNC_MIN_NODES: '1' })).ranks
  allEqual(t, await resultsOf([first!, last!]))
  t.regex(first!.log, /lost rank 1: it was silent for 10 s/)
  stopped!.signal('SIGCONT')
  t.is((await stopped!.waitForExit()).code, 1)
  t.regex(stopped!.log, /the others excluded it/)
})

test("a member whose script hangs is excluded after the process group's timeout", async (t, lab) => {
  const { ranks } = lab.start(
    tolerant('train(20)\nif rank == 2: signal.pause()\ntrain(80)\nresult(level())', { TIMEOUT: '15' })
  )
  allEqual(t, await resultsOf(ranks.slice(0, 2)))
  t.regex(ranks[0]!.log, /lost rank 2: it made no progress for 15 s/)
})

for (const perNode of [1, 2])
  test(`a replacement of ${perNode} gets the weights, the seed and the learning rate, and its updates count`, async (t, lab) => {
    const script = `
seed = [42 if rank == 0 else None]
dist.broadcast_object_list(seed)
if os.environ["SWARM_SYNC_REPLACEMENT"] == "1":
    train(1, 0)
    print("found", seed[0], round(level(), 1), optimizer.param_groups[0]["lr"])
    train(10)
    for _ in range(5000): train(1, 0); time.sleep(0.05)
optimizer.param_groups[0]["lr"] = 0.1
train(10, 1)
level()
dist.barrier()
if os.environ["SWARM_NODE_RANK"] == "1": die()
for _ in range(5000):
    train(1, 0)
    lowest = net.weight.data.mean()
    dist.all_reduce(lowest, dist.ReduceOp.MIN)
    if lowest > 1.2: break
    time.sleep(0.02)
result(level())`
    const { ranks, replace } = lab.start({ ...tolerant(script, { SIZE: '1100000' }), perNode })
    await ranks[0]!.waitForOutput(/lost rank/)
    const joined = replace(1)
    for (const each of joined) await each.waitForOutput(/found 42 1\.0 0\.1\n/)
    const levels = await resultsOf<number>(ranks.toSpliced(perNode, perNode))
    allEqual(t, levels)
    t.true(levels[0]! > 1.2)
    for (const each of joined) t.is((await each.waitForExit()).code, 0, each.log)
  })

const FAILURES: Array<[what: string, script: string, error: RegExp, env?: object]> = [
  ['a gather lacks a lost rank', 'die()\ndist.all_gather_object([None] * 3, rank)', /needs the data of rank 2/],
  ['the source of a broadcast is lost', 'die()\ndist.broadcast(torch.ones(1), 2)', /needs the data of rank 2/],
  ['too few members are left', 'die()', /fewer providers are left than --min-nodes 3/, { SWARM_SYNC_MIN_NODES: '3' }],
  ['a member is lost without --min-nodes', 'die()', /lost rank \d/, { SWARM_SYNC_MIN_NODES: '0' }],
  ['a rank raises an exception', '1 / 0', /rank \d failed/],
  ['a rank exits with an error code', 'sys.exit(1)', /rank \d failed/],
  ['a rank leaves before a collective', 'sys.exit()\ndist.barrier()', /rank 2 has ended/],
  ['all weights become NaN', 'pass\ntrain(1, float("nan"))', /training diverged/, { SWARM_SYNC_STEPS: '5' }]
]
for (const [what, script, error, env] of FAILURES)
  test(`training fails if ${what}`, async (t, lab) => {
    const { ranks } = lab.start(tolerant(`train(10)\nlevel()\nif rank == 2: ${script}\ntrain(10)`, env))
    for (const rank of ranks.slice(0, 2)) t.is((await rank.waitForExit()).code, 1, rank.log)
    t.regex(ranks[0]!.log + ranks[1]!.log, error)
  })

test('a member that announces a frame of 4 GB is excluded', async (t, lab) => {
  const { ranks } = lab.start(
    tolerant(`
from _swarm_sync.local import hooks
train(1)
dist.barrier()
if rank == 2:
    hooks._session.mesh.peers[0].lanes[1].link.sendall(b"\\xff" * 8)
    signal.pause()
train(20)
result(level())`)
  )
  allEqual(t, await resultsOf(ranks.slice(0, 2)))
  t.regex(ranks[0]!.log, /lost rank 2: it sent invalid or too much data/)
})

test("a replacement's edits of the weights do not count, and the others' count in full", async (t, lab) => {
  const { ranks, replace } = lab.start(
    tolerant(`
if os.environ["SWARM_SYNC_REPLACEMENT"] == "1":
    for step in range(5000): train(1, 0); net.weight.data.fill_(-3); print("edited", step); time.sleep(0.02)
train(1, 0)
dist.barrier()
if rank == 2: die()
told = torch.zeros(1)
while not told:
    train(1, 0)
    time.sleep(0.02)
    dist.broadcast(told.fill_(os.path.exists("go")), 0)
before = level()
net.load_state_dict({"weight": torch.ones(8)})
train(10, 0)
result([before, round(level(), 3)])`)
  )
  await ranks[0]!.waitForOutput(/lost rank/)
  await replace(2)[0]!.waitForOutput(/edited 30/)
  writeFileSync(join(ranks[0]!.dir, 'go'), '')
  for (const levels of await resultsOf(ranks.slice(0, 2))) t.deepEqual(levels, [0, 1])
})

test('the saved weights are the trained ones, also if the script has rebuilt its model', async (t, lab) => {
  const { ranks } = lab.start(
    tolerant(`
train(1)
dist.barrier()
if rank == 0: die()
train(9)
net.merged = net.eval().weight
del net.weight
dist.destroy_process_group()
result(list(torch.load("swarm-weights.pt")) if rank == 1 else [])`)
  )
  t.deepEqual(await resultsOf(ranks.slice(1)), [['weight'], []])
})
