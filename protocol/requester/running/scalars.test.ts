import test from 'ava'
import type { Scalars } from '../../messages/scalars.ts'
import { leadOf, result } from '../_messages.ts'
import { JOB, Script } from '../_script.ts'

const batch = (number: number) => ({ number, curves: [{ run: '', tag: 'loss', steps: [number], values: [NaN] }] })
const message = (number: number, epoch = 7): Scalars => ({
  type: 'scalars',
  job: JOB,
  attempt: 1,
  epoch,
  ...batch(number)
})
const logged = ({ events }: Script) => events.filter(({ event }) => event === 'job:scalars').map(({ number }) => number)

test('the scalars of one member are shown, and change nothing that decisions read', (t) => {
  const script = new Script().running(['p1', 'p2'])
  const { jobs, progress } = script.state
  script.receive('p3', message(5))
  script.receive('p2', message(6, 8))
  for (const number of [1, 3, 2, 3]) script.receive('p1', message(number))
  script.receive('p2', message(4))
  t.deepEqual(logged(script), [1, 3])
  t.deepEqual(script.state.live[JOB]?.scalars?.latest, [{ run: '', tag: 'loss', step: 3, value: null }])
  t.deepEqual([script.state.jobs, script.state.progress], [jobs, progress])
  t.false(script.events.some(({ event }) => event === 'job:progress'))
})

test('the summary in the Result is used only if a message was missed', (t) => {
  const after = (...numbers: number[]) => {
    const script = new Script().running(['p1'])
    for (const number of numbers) script.receive('p1', message(number))
    script.receive(leadOf(script), { ...result(script), scalars: batch(2) })
    return logged(script).slice(numbers.length)
  }
  t.deepEqual([after(1, 2), after(), after(1), after(2, 3)], [[], [2], [2], [2]])
})
