/** What an engine is: a program that answers requests with a model, and that `swarm serve hf:OWNER/MODEL` starts by itself. */
import { join } from 'node:path'
import { type KnownModel, objectIn } from '../../files/models/known-model.ts'
import { Inside } from '../../lease/sandbox/spec.ts'
import { UsageError } from '../command/errors.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { memoryMib } from '../submit/job/values.ts'
import type { ServeFlags } from './flags.ts'

/** The data set with the model's files, and where programs find it. */
export const MODEL_SET = 'model'
export const MODEL_FOLDER = `${Inside.data}/${MODEL_SET}`

/**
 * The engines' Python programs and requirements files. They cannot move: a stored service has the absolute path of its
 * requirements file, and reads it for each new replica.
 */
export const PROGRAMS = join(import.meta.dirname, '../cli/serve/engine')

/** What the programs of jobs get if nothing is asked for. */
export const USUAL_MEMORY = '1GB'
/** The part of the memory that is for prompts and answers. By itself, engines count that of the machine. */
export const CACHE_SHARE = 0.2

/** What a user wants to serve. */
export interface Wanted {
  /** As typed: `hf:OWNER/MODEL`, perhaps with a revision and files. */
  address: string
  /** `OWNER/MODEL`, which is also the model's name in requests. */
  repository: string
  /** What the model's files say. Undefined if no hub answered: then only its name tells something. */
  model: KnownModel | undefined
  flags: ServeFlags
  /** Flags for the engine, which count before its own. */
  words: readonly string[]
}

/** The program of a service, with the flags of its job. */
export interface Service {
  flags: ServeFlags
  command: string[]
  /** The user's own ones replace them. */
  variables?: Record<string, string>
}

export interface Engine {
  /** Whether this engine runs the model as the user wants it. */
  fits: (wanted: Wanted) => boolean
  /** @throws UsageError if a flag makes no sense for it */
  service: (wanted: Wanted) => Service
}

/** Whether a replica is one job on several providers, each of which has a part of the model. */
export function isSpread({ flags }: Pick<Wanted, 'flags'>): boolean {
  return Number(flags.nodes ?? 1) > 1
}

/** The model's own `config.json`. Empty if no hub has answered. */
export function configOf({ model }: Pick<Wanted, 'model'>): Record<string, unknown> {
  return model === undefined ? {} : objectIn(model, 'config.json')
}

/** @throws UsageError if there are GPUs for a model that does not use them. @param files what its files are */
export function refuseGpus({ repository, flags }: Wanted, files: string, fix = 'remove --gpus'): void {
  if (flags.gpus !== undefined)
    throw new UsageError(`${repository} has ${files}, which run on CPUs and would leave the GPUs idle`, fix)
}

/** How much memory an engine may keep for prompts and answers. */
export function cacheMib(memory: string): number {
  return Math.floor(memoryMib(flagLabel('memory'), memory) * CACHE_SHARE)
}
