import test from 'ava'
import { EndCause, type Requirements, type Versions } from '../../messages/messages.ts'
import { bidOf, needsOf, Script, specOf, submitOf, versions } from '../_script.ts'
import { leaseEnd } from '../_messages.ts'
import { isRuledOut } from './plan.ts'

const NEW = { ...versions, python: '3.11', pythons: ['3.12', '3.13', '3.14'] }
const OLD = { ...versions, python: '3.13' }

/** A job of two nodes gets these bids. */
function placed(bids: Record<string, Versions>, needs: Partial<Requirements> = {}): Script {
  const script = new Script()
  script.input(submitOf(specOf({}, { nodes: 2, ...needs })))
  script.candidates(Object.keys(bids))
  for (const [name, offered] of Object.entries(bids)) script.receive(name, bidOf({ name, versions: offered }))
  for (let round = 0; round < 1000 && script.job().state === 'offered'; round++) script.pass(10)
  return script
}

function awards(script: Script): string[][] {
  return script.sent('award').map(({ to, body }) => [to, body.needs.python])
}

test('a provider joins the Python of one that has no other, which becomes the head', (t) => {
  const script = placed({ a: NEW, old: OLD })
  t.deepEqual(awards(script), [
    ['old', '3.13'],
    ['a', '3.13']
  ])
  script.grant('a', 7, { versions: OLD }).grant('old', 7, { versions: OLD })
  t.is(script.job().commit?.head, 'old')
})

test('grants with different Pythons make no gang, whatever else the providers could run', (t) => {
  const script = placed({ a: NEW, old: OLD })
  script.grant('a', 7, { versions: NEW }).grant('old', 7, { versions: OLD })
  t.is(script.job().commit, undefined)
})

test('nobody installs a Python if enough providers have the same', (t) => {
  t.deepEqual(awards(placed({ a: NEW, b: NEW, old: OLD })).sort(), [
    ['a', ''],
    ['b', '']
  ])
})

test('providers that have no Python in common share no job', (t) => {
  t.deepEqual(awards(placed({ a: { ...NEW, pythons: ['3.12'] }, old: OLD })), [])
})

test('a job with an image asks for no Python', (t) => {
  const image = { list: 'ab'.repeat(32), sizeBytes: 1, diskBytes: 1, host: '', arch: 'x64', libc: '' }
  const script = placed({ a: { ...NEW, images: true }, old: { ...OLD, images: true } }, { image })
  t.deepEqual(
    awards(script).map(([, python]) => python),
    ['', '']
  )
})

test('a provider that could not install the Python of a project may still run it with its own', (t) => {
  const script = new Script().offered(['p1'], specOf({ otherwise: [{ needs: needsOf() }] }, { python: '3.11' }))
  script.grant('p1').lease('p1')
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.notStarted, detail: 'no download' }))
  t.is(script.job().lastFailure?.detail, 'no download')
  t.false(isRuledOut(script.job(), 'p1'))
})
