import test from 'ava'
import { notice } from './notices.ts'

const at = (t: number, fields: object) => ({ t, mono: t, node: 'me', event: 'message:sent', ...fields })

test('a refused requester is reported once, with the command that allows it', (t) => {
  const reported = new Map<string, number>()
  const event = { type: 'refusal', code: 'not-allowed', to: '12D3KooWx', job: 'j-1' }
  t.regex(notice(at(0, event), reported)?.text ?? '', /swarm provider set --allow 12D3KooWx/)
  t.regex(notice(at(0, event), new Map(), true)?.text ?? '', /damaged.*run: swarm friend confirm$/)
  t.is(notice(at(1000, event), reported), undefined)
  t.truthy(notice(at(700_000, event), reported))
  t.is(notice(at(0, { ...event, code: 'busy', to: 'other' }), reported), undefined)
})

test('the begin and the end of a lease are one line each, whatever text others send', (t) => {
  const reported = new Map<string, number>()
  t.is(
    notice(at(0, { event: 'lease:granted', job: 'j-1', peer: 'p', units: ['cpu:0'], epoch: 3 }), reported)?.text,
    'leased   to p for j-1 (1 unit, epoch 3)'
  )
  t.is(
    notice(at(0, { event: 'lease:ended', job: 'j-1', cause: 'failed', detail: 'a\nb\u0007' }), reported)?.text,
    'ended    j-1: failed (ab)'
  )
  t.is(notice(at(0, { event: 'journal:written' }), reported), undefined)
})

test('how others reach this node is told once it is known, with a line to join through', (t) => {
  const event = {
    event: 'node:reach',
    kind: 'punched',
    text: 'behind a router',
    joinLine: 'SWARM_BOOTSTRAP=/ip4/… start'
  }
  t.is(
    notice(at(0, event), new Map())?.text,
    'reached  behind a router\n          others join through: SWARM_BOOTSTRAP=/ip4/… start'
  )
})
