/**
 * The sandbox levels: implementations of the sandbox with different strengths, for hosts that grant different
 * privileges. node/machine/README.md says how to add one.
 */

/**
 * A group of privileged operations that a level supports completely or not at all. `copies` means that folders are
 * copied instead of mounted, and `gate` that reads of dataset files block until they are downloaded. See
 * `abilities.ts`.
 */
export type Ability = 'tunnels' | 'egress' | 'egressFilter' | 'mounts' | 'copies' | 'gate' | 'power' | 'eviction'

interface LevelDefinition {
  /** Its name in `swarm status`. */
  title: string
  /**
   * Relative to the `host` folder in the data directory. Each level has its own records, which only it can clean up.
   */
  stateDir: string
  abilities: readonly Ability[]
  /** The best protection possible at this level. A pool advertises it until a provider reports what its host allows. */
  atBest: Protection
}

/** Strongest first. The keys are the values of the `sandbox` setting, and are sent to peers. */
export const LEVELS = {
  full: {
    title: 'full',
    stateDir: '',
    abilities: ['tunnels', 'egress', 'egressFilter', 'mounts', 'gate', 'power', 'eviction'],
    atBest: { network: 'wireguard', hasOwnUser: true, hidesFiles: true, hasOwnNetwork: true, limitsMemory: true }
  },
  userns: {
    title: 'user namespaces',
    stateDir: 'userns',
    abilities: ['egress', 'mounts'],
    atBest: { network: 'streams', hasOwnUser: false, hidesFiles: true, hasOwnNetwork: true, limitsMemory: true }
  },
  process: {
    title: 'process',
    stateDir: 'process',
    abilities: ['copies', 'eviction'],
    atBest: { network: 'streams', hasOwnUser: true, hidesFiles: true, hasOwnNetwork: false, limitsMemory: false }
  }
} as const satisfies Record<string, LevelDefinition>

export type LevelName = keyof typeof LEVELS
export const LEVEL_NAMES = Object.keys(LEVELS) as LevelName[]
export const ROOTLESS_LEVELS = LEVEL_NAMES.filter((level) => level !== 'full')

export function levelHas(level: LevelName, ability: Ability): boolean {
  const { abilities }: LevelDefinition = LEVELS[level]
  return abilities.includes(ability)
}

/** Whether a job that asks for the internet gets the host's whole network. */
export function hasUnfilteredEgress(level: LevelName): boolean {
  return levelHas(level, 'egress') && !levelHas(level, 'egressFilter')
}

/**
 * How jobs are isolated from a host. It is detected by probing, since hosts support these features in any combination.
 */
export interface Isolation extends Protection {
  sandbox: LevelName
}

interface Protection {
  /** How members connect: through WireGuard tunnels, or over libp2p streams. */
  network: 'wireguard' | 'streams'
  /** Jobs run with another uid than the node. */
  hasOwnUser: boolean
  /** A mount namespace or Landlock keeps jobs from the host's files. */
  hidesFiles: boolean
  /**
   * Jobs have a network namespace. Without one, they reach whatever the host reaches. So do the jobs that get internet
   * access in the sandbox `userns`.
   */
  hasOwnNetwork: boolean
  /** A cgroup limits each job's memory. Without one, the node polls memory usage. */
  limitsMemory: boolean
}

export const FULL_ISOLATION: Isolation = { sandbox: 'full', ...LEVELS.full.atBest }
