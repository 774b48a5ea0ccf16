/**
 * Records the locations of job results. A dataset's `--only` rule restricts the providers that may receive it, and must
 * also apply to results that are derived from the dataset.
 */
import type { JobId } from '../../../protocol/messages/messages.ts'
import { type Section, SYNCED, storedJson } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'

export interface ResultPlace {
  /** The datasets from which the entire location is derived. */
  names?: string[]
  /**
   * The latest job that produced the entire location. It is used to check datasets that are given a name only after
   * that job ran.
   */
  writer?: JobId
  /** The jobs with this location as their `output`, oldest first. Each produced only its own subfolder. */
  jobs?: JobId[]
  /**
   * The datasets of all those `jobs`. They apply to the entire location once one of the jobs is dropped from the
   * history.
   */
  namesOfJobs?: string[]
}

/** Stores records under the key `result LOCATION`, where the location is a real path or the digest of a built image. */
export class ResultPlaces {
  readonly #section: Section
  readonly #queue = new Queue()

  constructor(section: Section) {
    this.#section = section
  }

  async get(locations: readonly string[]): Promise<Map<string, ResultPlace>> {
    const values = await this.#section.getMany(locations.map((location) => `result ${location}`))
    const found = new Map<string, ResultPlace>()
    for (const [index, location] of locations.entries()) {
      const bytes = values[index]
      if (bytes !== undefined) found.set(location, storedJson<ResultPlace>(bytes))
    }
    return found
  }

  /** The locations that were produced entirely by one job, keyed by that job. */
  async byWriter(): Promise<Map<JobId, string[]>> {
    const found = new Map<JobId, string[]>()
    for await (const [key, bytes] of this.#section.iterator({ gt: 'result ', lt: 'result!' })) {
      const { writer } = storedJson<ResultPlace>(bytes)
      if (writer !== undefined) found.set(writer, [...(found.get(writer) ?? []), key.slice('result '.length)])
    }
    return found
  }

  /** Merges new information into a location's record. */
  async add(location: string, { names = [], jobs = [], namesOfJobs = [], ...rest }: ResultPlace): Promise<void> {
    await this.#queue.run(async () => {
      const previous = (await this.get([location])).get(location)
      const value: ResultPlace = {
        ...previous,
        ...rest,
        names: [...new Set([...(previous?.names ?? []), ...names])],
        namesOfJobs: [...new Set([...(previous?.namesOfJobs ?? []), ...namesOfJobs])],
        jobs: [...new Set([...(previous?.jobs ?? []), ...jobs])]
      }
      // Skip the fsync when possible: most maps have no named dataset, and their workers should not wait for the disk.
      const options = names.length + jobs.length > 0 ? SYNCED : {}
      await this.#section.put(`result ${location}`, Buffer.from(JSON.stringify(value)), options)
    })
  }
}
