import test from 'ava'
import picocolors from 'picocolors'
import type { MetricsRow } from '../../../workloads/serving/metrics.ts'
import { keyUsageTable } from './used.ts'

const idle = { requests: 0, running: 0, waiting: 0, promptTokens: 0, completionTokens: 0 }
const sink = { colors: picocolors.createColors(false) }

test('each key has a line, with the means of all its replicas by their requests', (t) => {
  const rows: MetricsRow[] = [
    {
      ...idle,
      model: 'tiny',
      replica: 'j-1',
      requests: 3,
      promptTokens: 30,
      completionTokens: 9,
      firstTokenMs: 100,
      tokensPerSecond: 20
    },
    {
      ...idle,
      model: 'tiny',
      replica: 'j-2',
      requests: 1,
      running: 2,
      promptTokens: 10,
      completionTokens: 3,
      firstTokenMs: 500,
      tokensPerSecond: 40
    },
    { ...idle, model: 'tiny', key: 'anna', waiting: 1 },
    { ...idle, model: 'tiny', key: 'ben' }
  ]
  const [, own, anna, ...others] = keyUsageTable(sink, rows)
    .split('\n')
    .map((line) => line.split(/ {2,}/))
  t.deepEqual(own, ['this machine', 'tiny', '4', '2 running', '40', '12', '0.20 s', '25'])
  t.deepEqual(anna, ['anna', 'tiny', '0', '1 waiting', '0', '0'])
  t.deepEqual(others, [], 'who has not asked has no line')
  t.is(keyUsageTable(sink, []), '')
})
