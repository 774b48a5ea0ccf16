/** A requester whose own line is gone tells this from the loss of a provider by asking others that bid for the job. */
import test from 'ava'
import { others, peersOf, refusal } from '../_messages.ts'
import { bidOf, JOB, Script, specOf } from '../_script.ts'

/** A job on `nodes` of these providers. The others bid for it too. */
const runningOn = (nodes: number, minNodes = 0, peers = ['p1', 'p2', 'p3']): Script =>
  new Script().running(peers, specOf({}, { nodes, minNodes }))

/** Lets time pass while only these members are heard, and other bidders answer if they are asked and not gone. */
function passOnline(script: Script, ms: number, heard: string[], gone: string[] = []): Script {
  for (let leftMs = ms; leftMs > 0 && script.job().state === 'running'; leftMs -= 1_000) {
    for (const peer of heard)
      script.receive(peer, { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count: ms - leftMs })
    script.pass(1_000)
    const asked = script.sent('statusAsk').map(({ to }) => to)
    for (const peer of asked.filter((to) => !gone.includes(to)))
      script.receive(peer, refusal('unknown', { of: 'commit', field: 'job' }))
  }
  return script
}

for (const nodes of [1, 2]) {
  for (const minNodes of [0, 1]) {
    for (const cutMs of [12_000, 70_000, 300_000]) {
      const job = `a job on ${nodes} of 3 providers with minNodes ${minNodes}`
      test(`${job} survives that the requester is cut off for ${cutMs / 1000} s, whoever is heard first`, (t) => {
        const script = runningOn(nodes, minNodes)
        passOnline(script, 20_000, peersOf(script)).pass(cutMs)
        passOnline(script, 8_000, others(script))
        t.is(script.job().state, 'running')
        t.is(passOnline(script, 120_000, peersOf(script)).job().state, 'running')
      })
    }
  }
}

for (const [what, nodes, minNodes, afterMs] of [
  ['the only provider', 1, 0, 60_000],
  ['the only provider of a job that can begin again', 1, 1, 10_000],
  ['the lead of two', 2, 0, 10_000]
] as const) {
  for (const cutMs of [0, 70_000]) {
    const when = cutMs === 0 ? '' : ', also if it died while the requester was cut off, from when others are heard'
    test(`${what} is lost after ${afterMs / 1000} s while others are heard${when}`, (t) => {
      const script = runningOn(nodes, minNodes).pass(cutMs)
      passOnline(script, afterMs - 3_000, others(script))
      t.is(script.job().state, 'running')
      passOnline(script, 9_000, others(script))
      t.not(script.job().state, 'running')
    })
  }
}

test('a requester that is cut off gives its job up after ten minutes, and after one if it knows nobody else to ask', (t) => {
  const script = runningOn(1).pass(598_000)
  t.is(script.job().state, 'running')
  t.not(script.pass(6_000).job().state, 'running')
  const alone = runningOn(1, 0, ['p1']).pass(58_000)
  t.is(alone.job().state, 'running')
  t.not(alone.pass(6_000).job().state, 'running')
})

test('if the first bidders that are asked have gone too, others are asked, and the lead is lost within two minutes', (t) => {
  const script = runningOn(1, 0, ['p1', 'p2', 'p3', 'p4', 'p5', 'p6']).pass(7_000)
  const gone = script.sent('statusAsk').map(({ to }) => to)
  t.is(gone.length, 3)
  t.not(passOnline(script, 100_000, [], gone).job().state, 'running')
})

test('hearing its own provider does not show a requester that its line works', (t) => {
  const script = runningOn(1, 1)
  for (let second = 0; second < 70; second++) {
    const { monoMs } = script
    script.state = script.stateMachine.apply(script.state, {
      type: 'requester/liveChanged',
      volatile: true,
      job: JOB,
      change: { heard: { ...script.state.live[JOB]?.heard, me: monoMs } }
    })
    script.pass(1_000)
  }
  t.is(script.job().state, 'running')
})

test('a lead that another member still hears is given a minute to be heard again, and is lost after that', (t) => {
  const passSeen = (script: Script, seconds: number): Script => {
    for (let count = 1; count <= seconds && script.job().state === 'running'; count++) {
      for (const peer of others(script))
        script.receive(peer, { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count, hearsLead: true })
      script.pass(1_000)
    }
    return script
  }
  const script = passSeen(runningOn(2), 50)
  t.is(script.job().state, 'running')
  t.is(passOnline(script, 3_000, peersOf(script)).job().state, 'running')
  t.is(passSeen(script, 50).job().state, 'running')
  // The others no longer hear it either.
  t.not(passOnline(script, 8_000, others(script)).job().state, 'running')
  t.not(passSeen(runningOn(2), 70).job().state, 'running')
})

/** A job whose first provider is lost, and whose second one has just sent its Lease. */
function restoring(): { script: Script; lead: string } {
  const peers = ['p1', 'p2', 'p3']
  const script = new Script().running(peers, specOf({ outlastsSilence: true }, { nodes: 1, minNodes: 1 }))
  const left = peers.filter((peer) => !peersOf(script).includes(peer))
  script.report({ type: 'peerGone', peer: peersOf(script)[0]! })
  passOnline(script, 20_000, [], peersOf(script))
  for (let seconds = 0; seconds < 100 && script.job().state !== 'offered'; seconds++) script.pass(1_000)
  script.candidates(left)
  for (const peer of left) script.receive(peer, bidOf({ attempt: 2, name: peer }))
  for (let ticks = 0; ticks < 50 && script.job().state === 'offered'; ticks++) script.pass(100)
  for (const peer of script.job().awards) script.grant(peer)
  const lead = script.job().commit!.driver
  return { script: script.lease(lead), lead }
}

for (const [what, answers, cutS, endsAfterS] of [
  ['answers', 'all', 0, undefined],
  ['is silent while others answer', 'others', 0, 16],
  ['is silent while nobody answers', 'nobody', 0, undefined],
  ['is silent after the requester was cut off', 'others', 20, undefined]
] as const)
  test(`a restoring lead that ${what} is ${endsAfterS === undefined ? 'awaited' : 'given up'}`, (t) => {
    const { script, lead } = restoring()
    t.is(script.pass(cutS * 1_000).job().state, 'forming')
    let seconds: number = cutS
    for (; seconds < 60 && script.job().state === 'forming'; seconds++)
      for (const { to } of script.pass(1_000).sent('statusAsk')) {
        if (to === lead && answers === 'all') script.lease(lead)
        if (to !== lead && answers !== 'nobody')
          script.receive(to, refusal('unknown', { of: 'commit', field: 'job', attempt: 2 }))
      }
    t.is(seconds, endsAfterS ?? 60)
    t.not(script.job().state, 'withdrawing')
  })
