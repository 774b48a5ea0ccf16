/** Remembers where results lie on this disk, so that the rules of their datasets also hold for their paths. */
import type { JobId } from '../../../protocol/messages/messages.ts'
import { type Section, SYNCED } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'

export interface ResultPlace {
  /** The datasets from which all of it derives. */
  names?: string[]
  /** The latest job from which all of it derives, for datasets that are named later. */
  writer?: JobId
  /** The jobs that have it as their `output`, oldest first. Only their own folders in it derive from them. */
  jobs?: JobId[]
  /** The datasets of all those jobs. They count for the whole place once the history has dropped one of the jobs. */
  namesOfJobs?: string[]
}

/** Keys of its section in the store: `result PLACE`, with a real path or the digest of a built image. */
export class ResultPlaces {
  readonly #section: Section
  readonly #queue = new Queue()

  constructor(section: Section) {
    this.#section = section
  }

  async get(places: readonly string[]): Promise<Map<string, ResultPlace>> {
    const values = await this.#section.getMany(places.map((place) => `result ${place}`))
    const found = new Map<string, ResultPlace>()
    for (const [at, place] of places.entries()) {
      const bytes = values[at]
      if (bytes !== undefined) found.set(place, JSON.parse(Buffer.from(bytes).toString()) as ResultPlace)
    }
    return found
  }

  /** The places that derive as a whole from one job. */
  async byWriter(): Promise<Map<JobId, string[]>> {
    const found = new Map<JobId, string[]>()
    for await (const [key, bytes] of this.#section.iterator({ gt: 'result ', lt: 'result!' })) {
      const { writer } = JSON.parse(Buffer.from(bytes).toString()) as ResultPlace
      if (writer !== undefined) found.set(writer, [...(found.get(writer) ?? []), key.slice('result '.length)])
    }
    return found
  }

  /** Adds to what is known of a place. */
  async add(place: string, { names = [], jobs = [], namesOfJobs = [], ...rest }: ResultPlace): Promise<void> {
    await this.#queue.run(async () => {
      const before = (await this.get([place])).get(place)
      const value: ResultPlace = {
        ...before,
        ...rest,
        names: [...new Set([...(before?.names ?? []), ...names])],
        namesOfJobs: [...new Set([...(before?.namesOfJobs ?? []), ...namesOfJobs])],
        jobs: [...new Set([...(before?.jobs ?? []), ...jobs])]
      }
      // Most maps have no named dataset, and their workers should not wait for the disk.
      const options = names.length + jobs.length > 0 ? SYNCED : {}
      await this.#section.put(`result ${place}`, Buffer.from(JSON.stringify(value)), options)
    })
  }
}
