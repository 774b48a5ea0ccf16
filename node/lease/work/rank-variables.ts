/**
 * The rank and rendezvous variables of a job with `--per-node`. Launchers and libraries read them in place of flags, so
 * a command written for one machine trains across all members.
 */
import type { SyncMode } from '../../../protocol/messages/messages.ts'
import { survivesLosses } from '../../../protocol/messages/roster.ts'

/** The port on which the process of rank 0 can listen for the others, at its mesh address. Ray does not use it. */
export const MASTER_PORT = 20_050

export interface RankInfo {
  rank: number
  /** The members' mesh addresses by rank. */
  addresses: readonly string[]
  /** The number of GPUs that this member has leased. */
  gpus: number
  /** With `--total-gpus`: the members' numbers of GPUs by rank, which may differ. */
  gpusByRank?: readonly number[] | undefined
  /** The job's own variables. With `WORLD_SIZE=1` among them, each member trains independently. */
  env: Readonly<Record<string, string>>
  /** The number of layers by rank, if a model is split. */
  layers?: readonly number[] | undefined
}

export function rankVariables(info: RankInfo): Record<string, string> {
  const { rank, addresses, gpus, gpusByRank, env, layers } = info
  const trainsIndependently = env['WORLD_SIZE'] === '1'
  const world = trainsIndependently ? [] : addresses
  const worldRank = trainsIndependently ? 0 : rank
  return {
    SWARM_NODE_RANK: String(rank),
    SWARM_NUM_NODES: String(addresses.length),
    SWARM_NODE_IPS: addresses.join(','),
    SWARM_GPUS_PER_NODE: String(gpus),
    ...(gpusByRank && { SWARM_NODE_GPUS: gpusByRank.join(',') }),
    ...(layers && { SWARM_SPLIT_LAYERS: layers.join(',') }),
    ...torchrunVariables(worldRank, world, gpus),
    NODE_RANK: String(worldRank),
    ...(world.length > 1 ? trainingVariables(worldRank, world.length, Math.max(gpus, ...(gpusByRank ?? []))) : {})
  }
}

/** torchrun reads `PET_*` in place of its flags. Without a GPU it starts one process on each member. */
function torchrunVariables(rank: number, [master = '127.0.0.1', ...others]: readonly string[], gpus: number) {
  return {
    MASTER_ADDR: master,
    MASTER_PORT: String(MASTER_PORT),
    PET_NNODES: String(1 + others.length),
    PET_NODE_RANK: String(rank),
    PET_MASTER_ADDR: master,
    PET_MASTER_PORT: String(MASTER_PORT),
    PET_NPROC_PER_NODE: String(Math.max(1, gpus))
  }
}

/**
 * Variables that join the members' programs into one process group. Without them, each would train independently.
 * @param gpus those of the largest member: if it needs a launcher, all do
 */
function trainingVariables(rank: number, nodes: number, gpus: number): Record<string, string> {
  return {
    // LLaMA-Factory, ms-swift and others pass it on to torchrun.
    NNODES: String(nodes),
    // The default node count of Lightning's `Trainer` and `Fabric`. Lightning launches each member's local processes
    // itself.
    PL_TRAINER_NUM_NODES: String(nodes),
    LT_NUM_NODES: String(nodes),
    ...(gpus === 0 ? cpuVariables(rank, nodes) : {}),
    // With one GPU, the command itself is the member's only process. With more, a launcher must start the processes.
    ...(gpus === 1 ? { RANK: String(rank), WORLD_SIZE: String(nodes), LOCAL_RANK: '0', LOCAL_WORLD_SIZE: '1' } : {})
  }
}

/**
 * Variables for accelerate and transformers on CPUs. Rank and size use MVAPICH's names, which accelerate also reads,
 * because `RANK` would make many programs look for a GPU.
 */
function cpuVariables(rank: number, nodes: number): Record<string, string> {
  return {
    ACCELERATE_USE_CPU: 'true',
    MV2_COMM_WORLD_RANK: String(rank),
    MV2_COMM_WORLD_SIZE: String(nodes)
  }
}

/** A member's role in a job with `--sync`. */
export interface SyncRole {
  mode: SyncMode
  minNodes: number
  /** The member's number among the attempt's replacements, from 1. It is 0 for an original member. */
  replacement: number
}

/** The variables that `node/python/_swarm_sync` reads. */
export function syncVariables({ mode, minNodes, replacement }: SyncRole): Record<string, string> {
  return {
    SWARM_SYNC: mode,
    ...(survivesLosses({ sync: mode, minNodes }) ? { SWARM_SYNC_MIN_NODES: String(minNodes) } : {}),
    ...(replacement > 0 ? { SWARM_SYNC_REPLACEMENT: String(replacement) } : {})
  }
}
