/**
 * Runs VM test scenarios on one Debian suite, with as few boots as possible. A `Site` (a booted guest and the host's
 * node) is reused until a scenario's `spoilsGuest` field requires a fresh guest.
 */
import { join } from 'node:path'
import { isOutdatedVersion } from '../../node/core/release.ts'
import { type Suite, SUITES } from './build/base.ts'
import { type Disk, diskWithPackage } from './build/disk.ts'
import { packRelease, RELEASE } from './build/package.ts'
import type { ImageScenario, Scenario, ScenarioContext } from './scenario.ts'
import { printProgress } from './shell.ts'
import { Site } from './site.ts'

export interface Run extends ScenarioContext {
  isConfined: boolean
}

export interface Result {
  suite: Suite
  scenario: string
  seconds: number
  /** Missing if the scenario passed. */
  error?: string
}

export async function diskFor({ shell, file }: Run, suite: Suite, { fromRelease }: Scenario): Promise<Disk> {
  if (fromRelease) return await diskWithPackage(shell, suite, 'released', await packRelease(shell))
  return await diskWithPackage(shell, suite, 'current', file)
}

export async function* runSuite(run: Run, suite: Suite, scenarios: readonly Scenario[]): AsyncGenerator<Result> {
  const { shell } = run
  let site: Site | undefined
  let logs = ''
  /** Set once a guest with the package under test fails to start, since retrying for each scenario would take hours. */
  let isBroken = false
  const close = async (): Promise<void> => {
    await site?.close()
    site = undefined
  }
  try {
    for (const scenario of scenarios) {
      const { name, shows, fromRelease, spoilsGuest } = scenario
      printProgress(`${SUITES[suite]}: ${name}: ${shows}`)
      let start = performance.now()
      let error: string | undefined
      let isUp = site !== undefined && !fromRelease
      try {
        if (site === undefined || !isUp) {
          await close()
          if (isBroken && !fromRelease) throw new Error('the guest did not come up; see above')
          logs = join(run.logs, `${suite}-${name}`)
          site = await Site.open(shell, await diskFor(run, suite, scenario), run.scratch, logs, run.isConfined)
          await site.installService(run.isConfined, fromRelease && isOutdatedVersion(RELEASE.version))
          isUp = true
          start = performance.now()
        }
        await scenario.run(site, run.file)
      } catch (thrown) {
        shell.signal.throwIfAborted()
        if (!isUp && !fromRelease) isBroken = true
        error = thrown instanceof Error ? thrown.message : String(thrown)
        await site?.saveLogs(logs)
      }
      const seconds = Math.round((performance.now() - start) / 1000)
      yield { suite, scenario: name, seconds, ...(error === undefined ? {} : { error }) }
      if (!isUp || spoilsGuest === 'always' || (spoilsGuest === 'failure' && error !== undefined)) await close()
    }
  } finally {
    await close()
  }
}

export async function runImageScenario(run: Run, { name, shows, runAlone }: ImageScenario): Promise<Result> {
  printProgress(`provider image: ${name}: ${shows}`)
  const start = performance.now()
  let outcome: Pick<Result, 'error'> = {}
  try {
    await runAlone({ ...run, logs: join(run.logs, name) })
  } catch (thrown) {
    run.shell.signal.throwIfAborted()
    outcome = { error: thrown instanceof Error ? thrown.message : String(thrown) }
  }
  return { suite: 'trixie', scenario: name, seconds: Math.round((performance.now() - start) / 1000), ...outcome }
}
