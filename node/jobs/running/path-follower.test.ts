import test from 'ava'
import type { LogEvent } from '../../core/events/events.ts'
import type { PairView } from '../../network/paths/view.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { jobNetwork } from './requester/event-history.ts'
import { PathFollower } from './path-follower.ts'

const JOB = 'j-1'
const members = ['alice', 'bob', 'eve'].map((peer) => ({ peer }))
const state = { requester: { jobs: { [JOB]: { gangs: { 1: { members } } } } } } as unknown as PeerState

const pairTo = (peer: string, rttMs: number): PairView => ({
  peer,
  state: 'up',
  used: 0,
  why: 'nearest',
  mtu: 1280,
  candidates: [{ kind: 'public', address: '203.0.113.7', port: 51820, rttMs }]
})

test('each new path and the last metrics that members report are stored, and nothing about strangers', async (t) => {
  const written: LogEvent[] = []
  const ended = Promise.withResolvers<void>()
  let onEvent = (_: LogEvent): void => {}
  const events = {
    emit: (event: object) => void written.push(event as LogEvent),
    subscribe: (listener: typeof onEvent) => {
      onEvent = listener
      return () => {}
    }
  }
  async function* followPaths(member: string): AsyncGenerator<PairView[]> {
    if (member === 'eve') return
    yield [{ ...pairTo('bob', 1), state: 'searching' }, pairTo('stranger', 1)]
    if (member === 'bob') return
    for (const rttMs of [9, 8, 7]) yield [pairTo('bob', rttMs)]
    setImmediate(ended.resolve)
  }
  const follower = new PathFollower({ client: { followPaths }, events, stateOf: () => state })
  t.teardown(() => follower.stop())
  onEvent({ event: 'job:committed', job: JOB, attempt: 1, t: 0, mono: 0, node: '' })
  await ended.promise
  const paths = written.filter(({ event }) => event === 'network:path')
  t.deepEqual(
    paths.map(({ peer, other, rttMs }) => [peer, other, rttMs]),
    [
      ['alice', 'bob', 9],
      ['alice', 'bob', 7]
    ]
  )
  t.deepEqual(jobNetwork(written).paths, [{ attempt: 1, peer: 'alice', pair: pairTo('bob', 7) }])
})

test('a job that grows from one provider has each member followed once', (t) => {
  const gang = { members: members.slice(0, 1) }
  const growing = { requester: { jobs: { [JOB]: { gangs: { 1: gang } } } } } as unknown as PeerState
  const asked: string[] = []
  let onEvent = (_: LogEvent): void => {}
  const subscribe = (listener: typeof onEvent) => {
    onEvent = listener
    return () => {}
  }
  async function* followPaths(member: string): AsyncGenerator<PairView[]> {
    asked.push(member)
    yield []
  }
  const follower = new PathFollower({
    client: { followPaths },
    events: { emit() {}, subscribe },
    stateOf: () => growing
  })
  t.teardown(() => follower.stop())
  for (const [position, event] of ['job:committed', 'job:member-added', 'job:member-added'].entries()) {
    gang.members = members.slice(0, position + 1)
    onEvent({ event, job: JOB, attempt: 1, t: 0, mono: 0, node: '' })
  }
  t.deepEqual(asked, ['alice', 'bob', 'eve'])
})
