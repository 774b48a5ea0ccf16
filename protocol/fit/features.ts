/** The names in `needs.features`: what only some providers have, and options of the job that every provider reads. */
import { type Commit, RefusalCode, type Requirements, type Versions } from '../messages/messages.ts'
import { type Mismatch, mismatch } from './mismatch.ts'

/** Providers list these in `Versions.features` if they have them. A job runs only where those that it needs are listed. */
const ListedFeature = {
  conda: 'conda',
  /** The job starts at its project's path on the user's machine, and has the user's home. */
  inPlace: 'pwd',
  mpi: 'mpi',
  /** Several jobs share one CPU unit. */
  packing: 'packing',
  pixi: 'pixi',
  setup: 'setup',
  /** The members share directories through FUSE. */
  shared: 'shared',
  sourceBuilds: 'builds',
  /** TCP connections go over libp2p streams where WireGuard does not work. */
  streams: 'streams',
  volumes: 'volumes'
} as const

const LISTED_FEATURES: readonly string[] = Object.values(ListedFeature)

/** Keep new values short: the largest offer has no byte to spare. */
export const Feature = {
  ...ListedFeature,
  dev: 'dev',
  /** Datasets are placed in the working directory. */
  include: 'incl',
  otherRay: 'other-ray',
  slurm: 'slurm',
  /** A model is divided by layers across the members. */
  split: 'split',
  /** The job fails on every known difference from the local run. */
  strict: 'strict'
} as const
export type Feature = (typeof Feature)[keyof typeof Feature]

export function withFeature<N extends Pick<Requirements, 'features'>>(needs: N, feature: Feature): N {
  return { ...needs, features: [...(needs.features ?? []), feature] }
}

/** A converted Slurm script needs the provider's `_swarm_slurm` module. */
export function withSlurm<N extends Pick<Requirements, 'features'>>(needs: N, command: readonly string[]): N {
  const isScript = command.some((arg) => arg.includes('-m _swarm_slurm '))
  return isScript ? withFeature(needs, Feature.slurm) : needs
}

/** Whether a converted Slurm script has a `--signal`, whose time is set when the script starts. */
export function hasSlurmSignal(command: readonly string[]): boolean {
  return command.some((arg) => /-m _swarm_slurm sbatch '?--signal=/.test(arg))
}

/** The provider's module that the job of `swarm dev` runs. */
export const DEV_MODULE = '_swarm_dev'

export function isDevSession(command: readonly string[]): boolean {
  return command.at(-3) === '-m' && command.at(-2) === DEV_MODULE
}

export function withDev<N extends Pick<Requirements, 'features'>>(needs: N, command: readonly string[]): N {
  return isDevSession(command) ? withFeature(needs, Feature.dev) : needs
}

export function featureMismatch(
  needs: Pick<Requirements, 'features'>,
  { features = [] }: Pick<Versions, 'features'>
): Mismatch | undefined {
  const missing = needs.features?.find((feature) => LISTED_FEATURES.includes(feature) && !features.includes(feature))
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

export function isStrict({ features }: { features?: readonly string[] | undefined }): boolean {
  return features?.includes(Feature.strict) === true
}

export function mountsPaths({ features }: Pick<Versions, 'features'>): boolean {
  return features?.includes(Feature.inPlace) === true
}

export function canShare({ features }: Pick<Versions, 'features'>): boolean {
  return features?.includes(Feature.shared) === true
}

export function canAllShare({ members }: Pick<Commit, 'members'>): boolean {
  return members.every(({ grant }) => canShare(grant.body.versions))
}

export function needsConda({ features }: Pick<Requirements, 'features'>): boolean {
  return features?.includes(Feature.conda) === true
}
