import test from 'ava'
import { type RankInfo, rankVariables } from './rank-variables.ts'

const place: RankInfo = { rank: 1, addresses: ['100.64.0.1', '100.64.0.3'], gpus: 2, env: {} }
const ALWAYS = {
  SWARM_NODE_RANK: '1',
  SWARM_NUM_NODES: '2',
  SWARM_NODE_IPS: '100.64.0.1,100.64.0.3',
  SWARM_GPUS_PER_NODE: '2',
  MASTER_ADDR: '100.64.0.1',
  MASTER_PORT: '20050',
  PET_NNODES: '2',
  PET_NODE_RANK: '1',
  PET_MASTER_ADDR: '100.64.0.1',
  PET_MASTER_PORT: '20050',
  PET_NPROC_PER_NODE: '2',
  NODE_RANK: '1'
}
/** What torchrun gives each of its processes. A program that finds it looks for the others. */
const OF_A_PROCESS = ['RANK', 'WORLD_SIZE', 'LOCAL_RANK', 'LOCAL_WORLD_SIZE']

test('a rank gets its place as torchrun, Lightning and others read it, so that they need no flags', (t) => {
  t.deepEqual(rankVariables(place), { ...ALWAYS, NNODES: '2', PL_TRAINER_NUM_NODES: '2', LT_NUM_NODES: '2' })
  t.is(rankVariables({ ...place, gpus: 0 })['PET_NPROC_PER_NODE'], '1')
})

test('with one GPU on each member, the command itself is a process of the training', (t) => {
  t.like(rankVariables({ ...place, gpus: 1 }), { RANK: '1', WORLD_SIZE: '2', LOCAL_RANK: '0', LOCAL_WORLD_SIZE: '1' })
  for (const gpus of [0, 2]) {
    const variables = rankVariables({ ...place, gpus })
    t.deepEqual(
      OF_A_PROCESS.filter((name) => name in variables),
      []
    )
  }
})

test('without a GPU, accelerate is told to use CPUs, and its rank', (t) => {
  const expected = { ACCELERATE_USE_CPU: 'true', MV2_COMM_WORLD_RANK: '1', MV2_COMM_WORLD_SIZE: '2' }
  t.like(rankVariables({ ...place, gpus: 0 }), expected)
  t.false('ACCELERATE_USE_CPU' in rankVariables({ ...place, gpus: 1 }))
})

test('a job with one member, and one whose members train for themselves, has only worlds of one', (t) => {
  const alone = { MASTER_ADDR: '127.0.0.1', PET_NNODES: '1', PET_NODE_RANK: '0', PET_MASTER_ADDR: '127.0.0.1' }
  const apart = rankVariables({ ...place, gpus: 1, env: { WORLD_SIZE: '1' } })
  t.like(apart, { ...alone, NODE_RANK: '0', SWARM_NODE_RANK: '1', SWARM_NUM_NODES: '2' })
  const single = rankVariables({ ...place, rank: 0, addresses: ['100.64.0.1'], gpus: 1 })
  for (const variables of [apart, single])
    t.deepEqual(
      ['NNODES', 'PL_TRAINER_NUM_NODES', ...OF_A_PROCESS].filter((name) => name in variables),
      []
    )
})

test('if any member of a total has several GPUs, no command is itself a process of the training', (t) => {
  const variables = rankVariables({ ...place, gpus: 1, gpusByRank: [4, 1] })
  t.like(variables, { SWARM_NODE_GPUS: '4,1', PET_NPROC_PER_NODE: '1', PET_NNODES: '2' })
  for (const name of OF_A_PROCESS) t.false(name in variables, name)
  t.like(rankVariables({ ...place, gpus: 1, gpusByRank: [1, 1] }), { RANK: '1', WORLD_SIZE: '2' })
})
