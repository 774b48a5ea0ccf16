/** How fast the programs of a scenario run. `workload/true-speeds.ts` draws the speeds. */

/** A family of programs, with its speed on some GPU models. Other models use their data sheet speed. */
export interface FamilySpec {
  name: string
  speeds: Readonly<Record<string, number>>
}

/** The parameters that determine program speeds. */
export interface SpeedsSpec {
  /** An explicit list of families, or the number of random ones to generate. */
  families: number | readonly FamilySpec[]
  /** The speed variation among providers with the same GPU, as the standard deviation of the logarithm. */
  providerSpread: number
  /**
   * Whether jobs declare their family. If not, requesters cannot learn from past runs, and use only data sheet speeds.
   */
  learns: boolean
}
