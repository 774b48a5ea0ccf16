import test from 'ava'
import type { Effect } from '../../effects.ts'
import { JOB, peers } from '../_fixtures.ts'
import { exited, Net, programExits } from '../_net.ts'

const [a, b, c] = peers as [string, string, string]
const perNode = { perNode: true }

function ranks(net: Net): Array<number | undefined> {
  return [a, b, c].map((peer) => {
    const [start] = net.did('startProgram', peer) as Array<Extract<Effect, { type: 'startProgram' }>>
    return start?.rank
  })
}

test('every member starts its own process at Started and not before; its rank is its place in the member list', (t) => {
  const net = new Net(3)
  net.withhold = (effect, node) => effect.type === 'startWork' && node === c
  net.form([b, a, c], {}, perNode)
  t.deepEqual(ranks(net), [undefined, undefined, undefined])
  net.withhold = () => false
  net.report(c, { type: 'workReady', ...net.node(c).about() })
  t.deepEqual(ranks(net), [1, 0, 2])
  for (const peer of [a, b, c]) t.is(net.events(peer).filter((event) => event === 'program:started').length, 1)
  net.wait(30_000)
  for (const peer of [a, b, c]) t.is(net.did('startProgram', peer).length, 1, 'a repeated Started starts nothing')
})

test('the attempt succeeds once all processes have succeeded, and Exited is repeated until Finish', (t) => {
  const net = new Net(3)
  net.form([a, b, c], {}, perNode)
  programExits(net, b)
  programExits(net, a)
  net.wait(60_000)
  t.deepEqual(net.phases(), ['running', 'running', 'running'])
  const sent = net.count('exited', a, b)
  t.true(sent > 2 && sent < 12, `${sent} times in a minute`)
  programExits(net, c)
  t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
  t.like(net.last('result', b), { outcome: { cause: 'succeeded', exitCode: 0, detail: 'on all 3 members' } })
  t.is(net.count('exited', b), 0, 'the lead sends none to itself')
  const after = net.count('exited')
  net.wait(60_000)
  t.is(net.count('exited'), after)
})

test('the first failure is the outcome once the other members were heard, which are then stopped', (t) => {
  const net = new Net(3)
  net.form([a, b, c], {}, perNode)
  net.wait(5500)
  programExits(net, c, 3)
  t.is(net.node(b).gang()?.phase, 'running')
  programExits(net, a, 4)
  net.wait(1100)
  t.like(net.last('finish', b), { outcome: { cause: 'failed', exitCode: 3, peer: c } })
  t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
  t.like(net.last('result', b), { outcome: { exitCode: 3, peer: c } })
})

test('if another member is silent at a failure and then lost, its loss is the outcome, with its last lines', (t) => {
  const net = new Net(3)
  net.form([a, b, c], {}, perNode)
  net.wait(5500)
  net.report(b, { type: 'rankSaid', ...net.node(b).about(), peer: c, lastLines: ['step 7', 'step 8'] })
  net.dead.add(c)
  programExits(net, a, 1)
  net.wait(5000)
  net.node(b).hear(c, net.last('ready', c))
  t.is(net.node(b).gang()?.phase, 'running', 'a late copy of an earlier message is no sign of life')
  net.wait(8000)
  t.like(net.last('finish', b), { outcome: { cause: 'provider-lost', peer: c, lastLines: ['step 7', 'step 8'] } })
})

test('if a member that was silent is heard again, the failure is the outcome', (t) => {
  const net = new Net(3)
  net.form([a, b, c], {}, perNode)
  net.wait(5500)
  net.lose = ({ from }) => from === c
  programExits(net, a, 5)
  net.wait(4000)
  t.is(net.node(b).gang()?.phase, 'running')
  net.lose = () => false
  net.wait(1100)
  t.like(net.last('finish', b), { outcome: { cause: 'failed', exitCode: 5, peer: a } })
})

test('with one node, the end of its process is the outcome', (t) => {
  const net = new Net(1)
  net.form([a], {}, perNode)
  t.is(ranks(net)[0], 0)
  programExits(net, a, 9)
  t.deepEqual(net.phases(), ['ended'])
  t.like(net.last('result', a), { outcome: { cause: 'failed', exitCode: 9 } })
})

test('a repeated Exited changes nothing; one with another epoch, from a stranger, or for a job without ranks is dropped', (t) => {
  const net = new Net(3)
  net.form([a, b, c], {}, perNode)
  net.wait(5500)
  programExits(net, a)
  const message = net.last('exited', a)
  const driver = net.node(b)
  const { table } = driver.state
  driver.hear(a, message)
  t.is(driver.state.table, table)
  for (const [from, body] of [
    [a, { ...message, epoch: message.epoch - 1, outcome: exited(2) }],
    ['mallory', { ...message, outcome: exited(2) }]
  ] as const) {
    driver.hear(from, body)
    t.true(driver.events().includes('input:dropped'))
    t.is(driver.state.table, table)
  }
  const plain = new Net(2)
  plain.form()
  plain
    .node(b)
    .hear(a, { type: 'exited', job: JOB, attempt: 1, epoch: plain.node(a).row()?.epoch ?? 0, outcome: exited(2) })
  t.true(plain.node(b).events().includes('input:dropped'))
  t.is(plain.node(b).gang()?.phase, 'running')
})

test('a member reports only its own process: the peer is the sender, the cause is that of a process, the lines are limited', (t) => {
  const net = new Net(2)
  net.form([a, b], {}, perNode)
  net.wait(5500)
  const lastLines = Array.from({ length: 99 }, (_, at) => `${at} ${'x'.repeat(900)}`)
  const outcome = { ...exited(7), cause: 'provider-lost', peer: b, lastLines } as const
  net.node(b).hear(a, { type: 'exited', job: JOB, attempt: 1, epoch: net.node(a).row()?.epoch ?? 0, outcome })
  const [exit] = net.node(b).gang()?.exits ?? []
  t.like(exit, { peer: a, outcome: { cause: 'failed', peer: a, exitCode: 7 } })
  t.is(exit?.outcome.lastLines.length, 30)
  t.true(exit?.outcome.lastLines.every((line) => line.length <= 500))
})

test('an Exited after the outcome is answered by Finish', (t) => {
  const net = new Net(3)
  net.form([a, b, c], {}, perNode)
  net.wait(5500)
  net.lose = ({ body, to }) => body.type === 'finish' && to === c
  programExits(net, b, 3)
  net.wait(1100)
  t.is(net.node(b).gang()?.phase, 'finishing')
  net.lose = () => false
  const before = net.count('finish', b, c)
  programExits(net, c, 1)
  t.is(net.count('finish', b, c), before + 1)
  t.like(net.last('result', b), { outcome: { exitCode: 3 } })
})

test('a member that never confirms the start ends the attempt, and the outcome names its rank', (t) => {
  const net = new Net(3)
  net.lose = ({ body, to }) => body.type === 'started' && to === c
  net.form([a, b, c], { phaseTimeoutMs: 300_000 }, perNode)
  t.deepEqual(ranks(net), [0, 1, undefined])
  net.wait(62_000)
  t.like(net.last('finish', b), {
    outcome: { cause: 'runtime-failed', peer: c, detail: 'rank 2 did not start its process' }
  })
})

test('if a program fails while a member runs out of memory, that is the cause; a success stays a success', (t) => {
  for (const [code, cause] of [
    [1, 'out-of-memory'],
    [0, 'succeeded']
  ] as const) {
    const net = new Net(2)
    net.form()
    net.withhold = (effect, node) => effect.type === 'stopWork' && node === a
    programExits(net, b, code)
    const blob = { sha256: 'cd'.repeat(32), sizeBytes: 10 }
    const outOfMemory = 'out of memory: cap 700 MiB'
    net.report(a, { type: 'stopped', ...net.node(a).about(), output: blob, log: undefined, outOfMemory })
    t.like(net.last('leaseEnd', a), { cause, detail: code === 0 ? '' : outOfMemory })
    t.like(net.last('result', b), { outcome: { cause, exitCode: code, detail: code === 0 ? '' : outOfMemory } })
  }
})

test('a member that could not keep its output says why', (t) => {
  const net = new Net(2)
  net.form()
  net.withhold = (effect, node) => effect.type === 'stopWork' && node === a
  programExits(net, b)
  const lost = 'ENOSPC: no space left on device, write'
  net.report(a, { type: 'stopped', ...net.node(a).about(), output: undefined, log: undefined, lost })
  t.like(net.last('leaseEnd', a), { cause: 'succeeded', output: undefined, lost })
})

test('when a provider stops, all ranks get their grace period at once, and the result waits for its files', (t) => {
  const net = new Net(3)
  net.form([a, b, c], {}, perNode)
  net.withhold = (effect, node) => effect.type === 'stopWork' && node === c
  net.command(c, { type: 'endLeases', cause: 'withdrawn' })
  t.like(net.did('stopWork', b), [{ graceMs: 30_000, afterMember: c, lost: undefined }])
  t.like(net.did('stopWork', a), [{ graceMs: 30_000, afterLead: true }])
  net.wait(20_000)
  t.is(net.count('result'), 0)
  const output = { sha256: 'c'.repeat(64), sizeBytes: 7 }
  net.report(c, { type: 'stopped', ...net.node(c).about(), output, log: undefined })
  const { outcome, outputs } = net.last('result', b)
  t.like(outcome, { cause: 'provider-lost', peer: c })
  t.deepEqual(outputs.find(({ peer }) => peer === c)?.blob, output)
})

test('the lead does not wait for the rank of a silent member to save', (t) => {
  const net = new Net(3)
  net.form([a, b, c], {}, perNode)
  net.dead.add(c)
  net.wait(15_000)
  t.like(net.did('stopWork', b), [{ lost: c, afterMember: undefined }])
})

test('a killed process is a loss only in a split, where it explains an earlier failure of another member', (t) => {
  const finish = (fields: object, cause: 'failed' | 'out-of-memory') => {
    const net = new Net(3)
    net.form([a, b, c], {}, { ...perNode, ...fields })
    net.wait(5500)
    programExits(net, a, 1)
    const outcome = { ...exited(137), cause, signal: 'SIGKILL', detail: 'it hung' }
    net.report(c, { type: 'programExited', ...net.node(c).about(), outcome })
    net.wait(1100)
    return net.last('finish', b).outcome
  }
  const split = { layers: [3, 2, 1], data: 'model', firstHasData: false }
  t.like(finish({ split }, 'failed'), { cause: 'runtime-failed', peer: c, detail: 'it hung' })
  t.like(finish({}, 'failed'), { cause: 'failed', peer: a })
  t.is(finish({ split }, 'out-of-memory').cause, 'failed', 'a restart would run out of memory again')
})

test('a process of a split that is killed during an inspection does not end it', (t) => {
  const net = new Net(2)
  net.form([a, b], { holdMs: 600_000 }, { ...perNode, split: { layers: [1, 1], data: 'model', firstHasData: false } })
  net.wait(5500)
  programExits(net, a, 1)
  net.report(b, { type: 'programExited', ...net.node(b).about(), outcome: { ...exited(137), signal: 'SIGKILL' } })
  net.wait(1100)
  t.like(net.node(b).gang(), { phase: 'running', held: { outcome: { peer: a } } })
})
