/** AVA's `test` for files that run jobs in the best sandbox that this machine allows, also without root. */
import ava from 'ava'
import { trySandbox } from '../../node/app/doctor/sandboxes.ts'
import { defaultDataDir } from '../../node/core/config/paths.ts'
import { findEnvironment } from '../../node/lease/environment/environment.ts'

async function findMissing(): Promise<string[]> {
  if (process.platform !== 'linux') return ['not Linux']
  if ((await findEnvironment()) === undefined) return ['Ray is not installed']
  const { chosen, rejected } = await trySandbox({ sandbox: 'auto', dataDir: defaultDataDir(), python: undefined })
  return chosen === undefined ? (rejected.at(-1)?.missing ?? []) : []
}

const missing = await findMissing()

export const test = missing.length === 0 ? ava.serial : ava.serial.skip
export const NEEDS = `[needs a sandbox, Ray${missing.length === 0 ? '' : `: ${missing.join('; ')}`}]`
