import test from 'ava'
import { WorkTable } from './work-table.ts'

const about = { lease: 'j-1/1', epoch: 7 }
const units = [{ unit: 'cpu:0', model: 'cpu', vramMib: 0, memoryGb: 0, claimed: false, cpus: 1, memoryMib: 1 }]
const made = (): WorkTable => new WorkTable('me', (name) => ({ sha256: name, sizeBytes: 1 }))

test('work must be prepared before it starts, and is prepared once for each epoch', (t) => {
  const works = made()
  t.is(works.start(about), undefined)
  t.true(works.prepare({ ...about, units }))
  t.false(works.prepare({ ...about, units }))
  t.true(works.prepare({ ...about, epoch: 8, units }), 'another epoch is separate work')
  t.deepEqual(works.names, ['j-1/1@7', 'j-1/1@8'])
})

test('a stop overtakes a start: nothing starts after it', (t) => {
  const works = made()
  works.prepare({ ...about, units })
  t.deepEqual(works.stop({ ...about, pack: true }), { output: undefined, log: undefined })
  t.is(works.start(about), undefined)
  t.is(works.startProgram(about), undefined)
  t.is(works.live(about), undefined)
  t.like(works.of(about), { running: false, programStarted: false, stopping: true })
  works.forget(about)
  t.is(works.of(about), undefined)
})

test('a stop packs an output if Ray ran and a log if the program ran, but only on request', (t) => {
  const works = made()
  works.prepare({ ...about, units })
  works.start(about)
  t.like(works.stop({ ...about, pack: true }), { output: { sha256: 'j-1/1@7/me' }, log: undefined })
  works.forget(about)
  works.prepare({ ...about, units })
  works.start(about)
  works.startProgram(about)
  t.like(works.stop({ ...about, pack: true }), { output: { sha256: 'j-1/1@7/me' }, log: { sha256: 'j-1/1@7/log' } })
  t.deepEqual(works.stop({ ...about, pack: false }), { output: undefined, log: undefined })
})
