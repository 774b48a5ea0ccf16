import test from 'ava'
import { samples } from '../../../protocol/messages/_samples.ts'
import { notice } from '../../app/daemon/notices.ts'
import { interpret, scripted } from './_fakes.ts'

const JOB = 'j-0123456789abcdef'

test('all events about a job carry its trace, even from parts of the node that do not know it', (t) => {
  const { interpreter, events } = interpret(scripted(() => ({})))
  interpreter.emit({ event: 'job:submitted', job: JOB, trace: 'abc' })
  interpreter.emit({ event: 'program:running', job: JOB, attempt: 1 })
  interpreter.emit({ event: 'program:running', job: 'j-1111111111111111' })
  t.deepEqual(
    events.recent().map(({ trace }) => trace),
    ['abc', 'abc', undefined]
  )
})

test('the event for a sent refusal has its reason, so that the provider can be told whom it refused', async (t) => {
  const { refusal } = samples
  const body = { ...refusal, job: JOB, code: 'not-allowed', field: 'requester' } as typeof refusal
  const { interpreter, events, peer } = interpret(
    scripted(() => ({ effects: [{ type: 'send', to: 'stranger', body, ttlMs: 1000 }] }))
  )
  interpreter.input({ type: 'restarted' })
  await interpreter.flushed()
  const sent = events.recent().find(({ event }) => event === 'message:sent')!
  t.like(sent, { node: peer, type: 'refusal', of: 'jobOffer', code: 'not-allowed', field: 'requester' })
  t.regex(notice(sent, new Map())?.text ?? '', /swarm provider set --allow stranger$/)
})
