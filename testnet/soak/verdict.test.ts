import test from 'ava'
import { evaluateResponseTimes, memoryFindings, wasLostWithProvider } from './verdict.ts'

test('only the time that the node itself took makes an answer late', (t) => {
  const busy = { node: 'amber', ms: 9_000, lateMs: 20 }
  t.deepEqual(evaluateResponseTimes([busy, { node: 'amber', ms: 3, lateMs: 3 }]).finding, [])
  const { finding, answers } = evaluateResponseTimes([busy, { node: 'birch', ms: 3_000, lateMs: 2_900 }])
  t.deepEqual(finding, ['1 of 2 answers were late, one of birch by 2900 ms'])
  t.like(answers, { asked: 2, latestMs: 2_900 })
  t.deepEqual(evaluateResponseTimes([{ node: 'birch', ms: 3_000, lateMs: 2_900 }], 5_000).finding, [])
  t.deepEqual(evaluateResponseTimes([]).finding, [])
})

test('memory that grows in the second half is found for each node', (t) => {
  const samples = (node: string, ...mib: number[]) => mib.map((value, at) => ({ node, atMs: at * 1_000, mib: value }))
  const flat = samples('amber', 150, 210, 180, 230, 190)
  t.deepEqual(memoryFindings(flat), [])
  t.deepEqual(memoryFindings([...flat, ...samples('birch', 150, 200, 200, 300, 400)]), [
    'the memory of birch grew from 200 to 400 MiB'
  ])
  t.deepEqual(memoryFindings([]), [])
  t.deepEqual(
    memoryFindings(
      samples('amber', ...Array.from({ length: 50_000 }, () => 200)).flatMap((each) => [each, each, each, each])
    ),
    [],
    'a soak of a day'
  )
})

test('a lost result is excused only if its job names it and its provider ended suddenly meanwhile', (t) => {
  const job = { job: 'j-1', failure: 'missing', unkeptBy: ['amber'], startedAt: 100, endedAt: 200, regions: [] }
  const fault = { kind: 'full-disk', node: 'amber', beganAt: 150, endedAt: 300 } as const
  t.true(wasLostWithProvider(job, [fault]))
  t.false(wasLostWithProvider({ ...job, unkeptBy: [] }, [fault]), 'nobody says that it is missing')
  t.false(wasLostWithProvider(job, [{ ...fault, kind: 'stop' }]), 'a stopping node hands over what it has')
  t.false(wasLostWithProvider(job, [{ ...fault, node: 'birch' }]))
  t.false(wasLostWithProvider(job, [{ ...fault, beganAt: 201 }]))
  t.false(wasLostWithProvider(job, [{ ...fault, beganAt: 0, endedAt: 99 }]))
})
