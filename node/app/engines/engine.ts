/** The interface of inference engines: the servers that `swarm serve hf:OWNER/MODEL` starts automatically. */
import { join } from 'node:path'
import { type KnownModel, modelConfigIn } from '../../files/models/known-model.ts'
import { SandboxPaths } from '../../lease/sandbox/spec.ts'
import { UsageError } from '../command/errors.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { memoryMib } from '../submit/job/values.ts'
import type { FieldOrigin } from '../submit/job/submission.ts'
import type { ServeFlags } from './flags.ts'
import type { Gguf } from './gguf.ts'

/** The name of the dataset with the model's files, and its path in the sandbox. */
export const MODEL_DATASET = 'model'
export const MODEL_FOLDER = `${SandboxPaths.data}/${MODEL_DATASET}`

/**
 * The directory of the engines' Python scripts and requirements files. Do not move it: a stored service has the
 * absolute path of its requirements file, and reads it for each new replica.
 */
export const ENGINE_SCRIPTS_DIR = join(import.meta.dirname, '../cli/serve/engine')

/** A job's default memory. */
export const DEFAULT_JOB_MEMORY = '1GB'
/** The share of a replica's memory for the KV cache. By default, engines would size it from the host's memory. */
export const CACHE_SHARE = 0.2

/** A model's metadata, with the header of a GGUF model that is to run on GPUs. */
export interface ServedModel extends KnownModel {
  gguf?: Gguf | undefined
}

/** The model that the user wants to serve, with the user's flags. */
export interface ServeRequest {
  /** The address as the user gave it: `hf:OWNER/MODEL`, optionally with a revision and file patterns. */
  address: string
  /** `OWNER/MODEL`, which is also the model's name in requests. */
  repository: string
  /** The model's metadata. Undefined if the hub did not respond, in which case only the name is known. */
  model: ServedModel | undefined
  flags: ServeFlags
  /** The user's engine flags, which override the defaults. */
  words: readonly string[]
}

/** The command that a service runs, and the flags of its job. */
export interface Service extends Pick<FieldOrigin, 'split' | 'trustsMembers'> {
  flags: ServeFlags
  command: string[]
  /** Default environment variables, which the user can override. */
  variables?: Record<string, string>
}

export interface Engine {
  /** Whether this engine supports the model with these flags. */
  fits: (request: ServeRequest) => boolean
  /**
   * Builds the service definition.
   * @throws UsageError if the engine does not support a flag
   */
  service: (request: ServeRequest) => Service
}

/** Whether each replica shards the model across several providers. */
export function isSharded({ flags }: Pick<ServeRequest, 'flags'>): boolean {
  return Number(flags.nodes ?? 1) > 1
}

/** The model's `config.json`. Empty if the hub did not respond. */
export function configOf({ model }: Pick<ServeRequest, 'model'>): Record<string, unknown> {
  return model === undefined ? {} : modelConfigIn(model, 'config.json')
}

/** Throws a UsageError if GPUs were requested for a CPU-only model. `files` names its format in the message. */
export function refuseGpus({ repository, flags }: ServeRequest, files: string, fix = 'remove --gpus'): void {
  if (flags.gpus !== undefined)
    throw new UsageError(`${repository} has ${files}, which run on CPUs and would leave the GPUs idle`, fix)
}

/** The engine's budget for its KV cache. */
export function cacheMib(memory: string): number {
  return Math.floor(memoryMib(flagLabel('memory'), memory) * CACHE_SHARE)
}

/** The `--load-time` for a model whose workers download their layers during loading, possibly at only 20 Mbit/s. */
export function loadTimeFor(weightsGb: number): string {
  return `${Math.ceil(30 + 7 * weightsGb)}m`
}
