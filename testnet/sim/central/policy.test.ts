import test from 'ava'
import { type Cluster, type Demand, jobsToStart } from './policy.ts'

const job = (nodes: number, gpus: number, estimateMs: number): Demand => ({ nodes, gpus, estimateMs })
/** Two machines with four GPUs. The first is free at 100, and the second at 200. */
const CLUSTER: Cluster = {
  nowMs: 0,
  free: [1, 2],
  running: [
    { members: [0], gpus: 3, expectedEndMs: 100 },
    { members: [1], gpus: 2, expectedEndMs: 200 }
  ]
}

for (const [title, policy, queue, expected] of [
  ['the fullest machine is taken', 'fifo', [job(1, 1, 1), job(1, 2, 1)], ['0', '1']],
  ['nothing passes a blocked job', 'fifo', [job(1, 4, 1), job(1, 1, 1)], ['', '']],
  ['a job that ends in time passes', 'easy', [job(2, 4, 1), job(1, 1, 201), job(1, 1, 200)], ['', '', '0']],
  ['a long job avoids the reserved machine', 'easy', [job(1, 4, 1), job(1, 1, 999)], ['', '1']],
  [
    'spare GPUs are given away once',
    'easy',
    [job(2, 3, 1), job(1, 1, 999), job(1, 1, 999), job(1, 1, 999)],
    ['', '0', '1', '']
  ],
  ['only the first blocked job reserves', 'easy', [job(1, 4, 1), job(2, 4, 1), job(1, 2, 999)], ['', '', '1']]
] as const)
  test(`${policy}: ${title}`, (t) => {
    const started = jobsToStart(policy, queue, CLUSTER)
    t.deepEqual(
      queue.map((each) => started.get(each)?.members.join() ?? ''),
      [...expected]
    )
  })
