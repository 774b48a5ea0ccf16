import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { ROOT } from '../root.ts'
import { DURATIONS } from './durations.ts'

/** Whoever adds a test file by hand does not have to change the manual. */
const TOLERANCE_MINUTES = 5

test('CONTRIBUTING.md states the recorded time of all tests', (t) => {
  const { files, lanes, otherSuites } = DURATIONS
  const systemSeconds = Object.values(files).reduce((sum, seconds) => sum + seconds, 0)
  const recorded = Math.round((otherSuites + systemSeconds / lanes) / 60)
  const manual = readFileSync(join(ROOT, 'CONTRIBUTING.md'), 'utf8')
  const stated = Number(/`npm run test:all` \|[^|]* in (\d+) minutes/.exec(manual)?.[1])
  t.true(Math.abs(stated - recorded) <= TOLERANCE_MINUTES, `it says ${stated} minutes; write ${recorded}`)
})
