/**
 * Features that a job needs and that not every provider has, such as a setup command.
 * - `advance`: lease time that the requester agrees up front to pay for, without renewals
 * - `packing`: several jobs in one CPU unit
 * - `paidGrace`: renewals during a paid lease's grace period
 * - `shared`: directories of the lead that the other members mount
 * - `split`: a model divided by layers across members
 * - `streams`: TCP connections over libp2p streams, where WireGuard does not work
 */
import { RefusalCode, type Requirements, type Versions } from '../messages/messages.ts'
import { type Mismatch, mismatch } from './mismatch.ts'

/** Keep new values short: the largest offer has no byte to spare. */
export const Feature = {
  advance: 'advance',
  conda: 'conda',
  dev: 'dev',
  /** Workers can join and leave a running Ray job. */
  elasticRay: 'elastic-ray',
  /** The job starts at its project's path on the user's machine, and has the user's home. Implies `subdir`. */
  inPlace: 'pwd',
  /** Datasets are placed in the working directory. */
  include: 'incl',
  /** No job needs it. The members of a restartable job save their files at one moment if all list it. */
  jointBackups: 'joint',
  /** No job needs it. Ray's libraries use the lead's files, and `~/ray_results` is backed up, if all members list it. */
  leadFiles: 'lead-files',
  mpi: 'mpi',
  otherRay: 'other-ray',
  /** The members of a job wait minutes for each other if all list it. */
  outages: 'outages',
  packing: 'packing',
  paidGrace: 'paid-grace',
  pixi: 'pixi',
  /** No job needs it. Ray starts on demand only if all members list it. */
  rayOnDemand: 'ray-on-demand',
  setup: 'setup',
  shared: 'shared',
  slurm: 'slurm',
  slurmSignal: 'slurm-signal',
  sourceBuilds: 'builds',
  split: 'split',
  streams: 'streams',
  /**
   * Providers that list this feature check each job's installed packages. A job that requires it fails if they differ
   * from its project's.
   */
  strict: 'strict',
  /** The program starts in a subdirectory of the upload. */
  subdir: 'cwd',
  sync: 'sync',
  /** Ranks follow from all members' counts of GPUs, which may differ. */
  totalGpus: 'total',
  urls: 'urls',
  volumes: 'volumes'
} as const
export type Feature = (typeof Feature)[keyof typeof Feature]

export function withFeature<N extends Pick<Requirements, 'features'>>(needs: N, feature: Feature): N {
  return { ...needs, features: [...(needs.features ?? []), feature] }
}

/** A converted Slurm script needs the provider's `_swarm_slurm` module. */
export function withSlurm<N extends Pick<Requirements, 'features'>>(needs: N, command: readonly string[]): N {
  const isScript = command.some((arg) => arg.includes('-m _swarm_slurm '))
  if (!isScript) return needs
  const hasSignal = command.some((arg) => arg.includes('-m _swarm_slurm sbatch --signal='))
  return withFeature(hasSignal ? withFeature(needs, Feature.slurmSignal) : needs, Feature.slurm)
}

/** The provider's module that the job of `swarm dev` runs. */
export const DEV_MODULE = '_swarm_dev'

export function isDevSession(command: readonly string[]): boolean {
  return command.at(-3) === '-m' && command.at(-2) === DEV_MODULE
}

export function withDev<N extends Pick<Requirements, 'features'>>(needs: N, command: readonly string[]): N {
  return isDevSession(command) ? withFeature(needs, Feature.dev) : needs
}

/** Older providers ignore `needs.features`, so an advert, bid or grant has to confirm each one. */
export function featureMismatch(
  needs: Pick<Requirements, 'features'>,
  { features = [] }: Pick<Versions, 'features'>
): Mismatch | undefined {
  const missing = needs.features?.find((feature) => !features.includes(feature))
  return missing === undefined
    ? undefined
    : mismatch(RefusalCode.feature, 'features', missing, features.join() || 'none')
}

/** What a provider has, in its refusal of a stranger's shared directories. */
export const SHARED_FOR_TRUSTED = '--shared-dirs trusted'

/** Prefixes the failure detail if the conda environment is unsolvable, so that no other provider could install it. */
export const CONDA_UNSOLVED = 'the conda environment cannot be installed: '

export function needsSplit({ features }: Pick<Requirements, 'features'>): boolean {
  return features?.includes(Feature.split) === true
}

/** Whether the job's cluster uses the Ray version from the job's own packages or image, instead of the provider's. */
export function needsOtherRay({ features }: { features?: readonly string[] | undefined }): boolean {
  return features?.includes(Feature.otherRay) === true
}

export function needsConda({ features }: Pick<Requirements, 'features'>): boolean {
  return features?.includes(Feature.conda) === true
}
