/** AVA's `test` for tables whose rows share a `Network`. It has no containers, so it needs less than other sites. */
import ava from 'ava'
import { missingSitePrerequisites } from '../rootless/site.ts'

const missing = missingSitePrerequisites({ hasContainers: false })

export const canRun = missing.length === 0
export const test = canRun ? ava.serial : ava.serial.skip
export const NEEDS = `[needs root${canRun ? '' : `: no ${missing.join(', ')}`}]`
