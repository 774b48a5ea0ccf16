/** One thing that an owner or a requester does. It starts with the service running and idle, and throws if anything is wrong. */
import type { Shell } from './shell.ts'
import type { Site } from './site.ts'

export interface Scenario {
  name: string
  /** What has been shown if it passes. */
  shows: string
  /** Runs on every suite, not only on Debian 13. */
  everywhere?: true
  /** The guest has the last release, not the package under test. */
  fromRelease?: true
  /**
   * When the next scenario needs a new guest. Without this field, the scenario changes nothing.
   * - `failure`: it undoes its changes only if it passes.
   */
  spoilsGuest?: 'failure' | 'always'
  /** @param file the package under test */
  run: (site: Site, file: string) => Promise<void>
}

export interface Workplace {
  shell: Shell
  /** The package under test. */
  file: string
  /** For the copies of disks. */
  scratch: string
  logs: string
}

/** A scenario about the provider image, which is Debian 13 and has no login. It boots its own machine. */
export interface ImageScenario extends Pick<Scenario, 'name' | 'shows'> {
  runAlone: (workplace: Workplace) => Promise<void>
}
