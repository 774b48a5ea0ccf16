import test from 'ava'
import { createRng, type Rng } from '../rng.ts'
import { programExits, Net } from './_net.ts'
import { Bench } from './_bench.ts'
import { awardOf, commitOf, JOB, signedBy } from './_fixtures.ts'

const seeds = Number(globalThis.process?.env.SWARM_SEEDS ?? 60)
const first = Number(globalThis.process?.env.SWARM_SEED ?? 1)

for (let seed = first; seed < first + seeds; seed += 20) {
  test(`with losses, repeats, crashes and stalls the fold is the state, and the program starts once: seeds ${seed}-${seed + 19}`, (t) => {
    for (let each = seed; each < seed + 20; each++) {
      const violations: string[] = []
      wild(each, (message) => violations.push(message))
      t.deepEqual(violations, [], `seed ${each} (SWARM_SEED=${each} replays)`)
    }
  })
}

/**
 * Three attempts of a gang of three with random faults. Each Bench compares the fold with the state in every
 * transition.
 */
function wild(seed: number, fail: (message: string) => void): void {
  const rng = createRng(seed)
  const net = new Net(3)
  const loss = rng.below(40)
  net.lose = () => rng.below(100) < loss
  if (rng.below(4) === 0) net.apart = [...net.nodes.keys()].slice(rng.below(2)).slice(0, 2)
  for (let attempt = 1; attempt <= 3; attempt++) chaos(net, rng, attempt)
  net.lose = () => false
  net.withhold = () => false
  net.wait(700_000)
  for (const [peer, node] of net.nodes) check(net, peer, node, fail)
  if (hasStartedApart(net)) fail(`started although ${net.apart.join(' and ')} are not joined`)
}

/** Whether a program was started on members of which two are not joined. */
function hasStartedApart({ apart, effects, nodes }: Net): boolean {
  const started = effects.flatMap(({ node, effect }) => (effect.type === 'startProgram' ? [{ node, ...effect }] : []))
  return started.some(({ node, lease }) => {
    const granted = nodes.get(node)?.journal.find((row) => row.type === 'provider/leaseGranted' && row.lease === lease)
    const members = granted?.type === 'provider/leaseGranted' ? granted.commit.members.map(({ peer }) => peer) : []
    return apart.length > 0 && apart.every((peer) => members.includes(peer))
  })
}

function chaos(net: Net, rng: Rng, attempt: number): void {
  const order = [...net.nodes.keys()]
  for (const peer of order) net.say(peer, awardOf({ attempt }))
  const grants = order.flatMap((peer) => {
    const row = net.node(peer).row(attempt)
    return row === undefined ? [] : [signedBy(peer, row.grant)]
  })
  const commit = commitOf(grants, { attempt })
  if (grants.length > 0) for (const peer of order) net.say(peer, { ...commit, attempt })
  for (let step = 0; step < 12; step++) {
    net.wait(rng.below(8000))
    const peer = order[rng.below(order.length)] as string
    const event = rng.below(6)
    if (event === 0) net.restart(peer)
    if (event === 1) net.withhold = () => rng.below(3) === 0
    if (event === 2) net.withhold = () => false
    if (event === 3 && net.node(peer).gang(attempt)?.phase === 'running') programExits(net, peer)
    if (event === 4) for (const { from, to, body } of net.sent.slice(-20)) net.nodes.get(to)?.hear(from, body)
    if (event === 5 && rng.below(3) === 0) net.say(peer, { type: 'release', job: JOB, attempt, cause: 'released' })
  }
}

function check(net: Net, peer: string, node: Bench, fail: (message: string) => void): void {
  const epochs = node.journal.flatMap((record) => (record.type === 'provider/holdGranted' ? [record.epoch] : []))
  if (epochs.some((epoch, at) => at > 0 && epoch <= (epochs[at - 1] ?? 0))) fail(`epochs of ${peer}: ${epochs.join()}`)
  const starts = net.did('startProgram').map((effect) => (effect.type === 'startProgram' ? effect.lease : ''))
  if (new Set(starts).size !== starts.length) fail(`started twice: ${starts.join()}`)
  let busy = 0
  for (const effect of net.effects.filter((one) => one.node === peer).map((one) => one.effect)) {
    if (effect.type !== 'emit') continue
    if (effect.event.event === 'work:started') busy++
    if (effect.event.event === 'lease:ended' && busy > 0) busy--
    if (busy > 1) fail(`two pieces of work at ${peer}`)
  }
  const open = Object.values(node.state.table.leases).filter(
    ({ phase }) => !['ended', 'over', 'running', 'lapsed'].includes(phase)
  )
  if (open.length > 0) fail(`${peer} is left ${open.map(({ phase }) => phase).join()}`)
}
