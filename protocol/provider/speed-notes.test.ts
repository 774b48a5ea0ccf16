import test from 'ava'
import type { JobOffer, SpeedNote } from '../messages/messages.ts'
import { Bench } from './_bench.ts'
import { alice, JOB, NEEDS, REQUESTER, signedBy, TRACE, SETTINGS } from './_fixtures.ts'

const note = (by: string, family: string, provider = alice) => {
  const body: SpeedNote = { type: 'speedNote', provider, family, gpu: 'a100', gpus: 1, stepsPerSecond: 2 }
  return signedBy(by, body)
}
const shown = (bench: Bench, family?: string): string[] => {
  const needs = { ...NEEDS, ...(family === undefined ? {} : { family }) }
  const offer = {
    type: 'jobOffer',
    job: JOB,
    attempt: 1,
    name: 'train',
    needs,
    addrs: [],
    trace: TRACE,
    oneIn: 0
  } satisfies JobOffer
  const [bid] = bench.hear(REQUESTER, offer).sent('bid')
  return (bid?.body.speeds ?? []).map(({ from, body }) => `${from} ${body.family}`)
}

test('a bid shows what others wrote about this provider, first about the same program', (t) => {
  const notes = ['u', 'v', 'w', 'x', 'y'].map((by) => note(by, 'bert'))
  const bench = new Bench(alice, { ...SETTINGS, friends: [REQUESTER] }).report({
    type: 'speedNotes',
    notes: [...notes, note('z', 'resnet')]
  })
  const lines = shown(bench, 'resnet')
  t.is(lines[0], 'z resnet')
  t.is(lines.length, 4)
})

test('requesters that name no family are shown nothing, and nobody is shown own notes or notes about others', (t) => {
  const bench = new Bench().report({
    type: 'speedNotes',
    notes: [note(REQUESTER, 'bert'), note('x', 'bert', 'somebody'), note(alice, 'bert')]
  })
  t.deepEqual(shown(bench, 'bert'), [])
  t.deepEqual(shown(new Bench().report({ type: 'speedNotes', notes: [note('x', 'bert')] })), [])
})
