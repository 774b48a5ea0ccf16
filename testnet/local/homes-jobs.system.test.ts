/** Jobs between homes: the requester and all providers stand behind routers, and two public nodes are all they meet at. */
import test from 'ava'
import type { LogEvent } from '../../node/core/events/events.ts'
import type { LogLine } from '../../protocol/checker/checker.ts'
import { WAITING } from './_programs.ts'
import { signalProgram } from './_processes.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import type { NodePlan } from './plan.ts'

let stage: Stage

test.before(async () => {
  if (NEEDS.includes(':')) return
  // The first provider's router cannot be punched.
  stage = await Stage.up({ providers: 3, requesters: 1, seed: 21, homes: { nat: 'mixed' } })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

function isWay(job: string, from: NodePlan, to: NodePlan): (event: LogLine) => boolean {
  return (event) =>
    event.event === 'network:path' &&
    event.job === job &&
    event['peer'] === stage.peerOf(from) &&
    event['other'] === stage.peerOf(to) &&
    event['state'] === 'up'
}

/** Waits until a member says that it reaches another one in some way. */
async function waitForWay(
  job: string,
  from: NodePlan,
  to: NodePlan,
  fits: (event: LogEvent) => boolean
): Promise<LogEvent> {
  return await stage.event(
    stage.requester,
    (event) => isWay(job, from, to)(event) && fits(event),
    `a way from ${from.name} to ${to.name}`
  )
}

it(`${NEEDS} homes reach each other directly or over a relay, and another relay takes over when it dies`, async (t) => {
  const { requester, testnet, providers } = stage
  const [hard, easy, other] = providers as [NodePlan, NodePlan, NodePlan]
  // Relays are shown only a blank Commit of a restricted job, and have to accept it.
  const only = providers.map((node) => stage.peerOf(node)).join()
  const job = await stage.submit(requester, WAITING, { nodes: 3, only, ray: true })
  const { program } = await stage.waitForProgram(requester, job)
  const direct = await waitForWay(job, easy, other, ({ kind }) => kind !== undefined && kind !== 'relay')
  t.is(direct['kind'], 'mapped')
  const first = await waitForWay(job, hard, easy, ({ kind }) => kind === 'relay')
  // On a busy machine the pair has changed relays by now. An earlier change must not pass for the failover.
  const relayed = stage.history(requester).findLast(isWay(job, hard, easy)) ?? first
  const relay = stage.byPeer(String(relayed['relay']))
  t.is(relay.role, 'meeting-point')

  await testnet.setConnected(relay, false)
  const later = await waitForWay(
    job,
    hard,
    easy,
    ({ kind, relay, t }) => kind === 'relay' && relay !== relayed['relay'] && t >= relayed.t
  )
  t.not(later['relay'], relayed['relay'])
  signalProgram(program)
  const { outcome } = await stage.waitForEnd(requester, job)
  t.is(outcome?.cause, 'succeeded', outcome?.detail)
  await testnet.setConnected(relay, true)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} a job goes on while the public addresses of its members change`, async (t) => {
  const { requester, testnet } = stage
  const job = await stage.submit(requester, WAITING, { nodes: 2 })
  const { program, lead, others } = await stage.waitForProgram(requester, job)
  for (const node of [lead, ...others]) {
    await testnet.changeAddress(node)
    // A member that cannot be heard is given up after 10 s, and leases are renewed every 20 s.
    const changedAt = Date.now()
    await stage.event(
      node,
      ({ event, job: of, t }) => event === 'lease:renewed' && of === job && t > changedAt + 12_000,
      'a later renewal'
    )
  }
  signalProgram(program)
  const { outcome } = await stage.waitForEnd(requester, job)
  t.is(outcome?.cause, 'succeeded', outcome?.detail)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})
