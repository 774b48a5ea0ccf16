/** AVA's `test` for files that need a site. */
import ava, { type ExecutionContext } from 'ava'
import { Site, missingSitePrerequisites } from './site.ts'

const missing = missingSitePrerequisites()

export const test = missing.length === 0 ? ava.serial : ava.serial.skip
export const NEEDS = `[needs root, containerd${missing.length === 0 ? '' : `: no ${missing.join(', ')}`}]`

export function siteOf(t: ExecutionContext): Site {
  const site = new Site()
  t.teardown(() => site.close())
  return site
}
