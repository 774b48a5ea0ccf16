/** Whether a provider installs conda environments, and from where. */
import type { Config } from '../../../core/config/index.ts'
import { mayBeTest } from '../../../network/p2p/outside-starter.ts'

export interface CondaAccess {
  /** The owner's mirror. Without one, the first job that needs conda-forge looks up its address. */
  url: string | undefined
  /** How much one job may download. */
  maxBytes: number
}

export type CondaSettings = Pick<Config, 'conda' | 'condaMirror' | 'build' | 'maxEnvironmentsGib'>

/** The nodes of Swarm's own tests and testnets use only a mirror that they name. */
export function condaAccess({ conda, condaMirror, build, maxEnvironmentsGib }: CondaSettings): CondaAccess | undefined {
  if (!conda || !build || condaMirror === 'none' || (condaMirror === undefined && mayBeTest())) return undefined
  return { url: condaMirror?.replace(/\/+$/, ''), maxBytes: maxEnvironmentsGib * 2 ** 30 }
}
