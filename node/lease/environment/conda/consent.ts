/** Whether a provider installs conda environments, and from where. */
import type { Config } from '../../../core/config/index.ts'
import { mayBeTest } from '../../../network/p2p/outside-starter.ts'

export interface CondaAccess {
  /** The owner's mirror. Without one, the URL is looked up when a job first needs conda-forge. */
  url: string | undefined
  /** How much one job may download. */
  maxBytes: number
}

export type CondaSettings = Pick<Config, 'conda' | 'condaMirror' | 'build' | 'maxEnvironmentsGib'>

/** Returns undefined if conda is disabled. Nodes in tests and testnets use only an explicitly configured mirror. */
export function condaAccess({ conda, condaMirror, build, maxEnvironmentsGib }: CondaSettings): CondaAccess | undefined {
  if (!conda || !build || condaMirror === 'none' || (condaMirror === undefined && mayBeTest())) return undefined
  return { url: condaMirror?.replace(/\/+$/, ''), maxBytes: maxEnvironmentsGib * 2 ** 30 }
}
