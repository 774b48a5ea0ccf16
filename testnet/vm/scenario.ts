/**
 * A VM test of one thing that a provider's owner or a requester does. It starts with the service running and idle, and
 * throws on failure.
 */
import type { Shell } from './shell.ts'
import type { Site } from './site.ts'

export interface Scenario {
  name: string
  /** A description of what the scenario verifies. */
  shows: string
  /** Run on every Debian suite, not only on Debian 13. */
  everywhere?: true
  /** Start the guest with the last release instead of the package under test. */
  fromRelease?: true
  /**
   * When the next scenario needs a fresh guest. If absent, the scenario leaves the guest unchanged.
   * - `failure`: the scenario undoes its changes only if it passes.
   * - `always`: it never undoes them.
   */
  spoilsGuest?: 'failure' | 'always'
  /** @param file the package under test */
  run: (site: Site, file: string) => Promise<void>
}

export interface ScenarioContext {
  shell: Shell
  /** The package under test. */
  file: string
  /** The directory for disk copies. */
  scratch: string
  logs: string
}

/** A scenario for the provider image, which is based on Debian 13 and has no login. It boots its own VM. */
export interface ImageScenario extends Pick<Scenario, 'name' | 'shows'> {
  runAlone: (context: ScenarioContext) => Promise<void>
}
