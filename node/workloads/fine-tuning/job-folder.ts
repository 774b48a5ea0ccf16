/**
 * A fine-tuning job's directory. It contains `job.json`, `events.jsonl`, the Swarm job's downloaded output in `result`,
 * and one subdirectory per adapter in `adapters`.
 */
import { join } from 'node:path'
import { tryParseJson } from '../../core/text/json.ts'
import { WorkloadFolder } from '../base/workload-folder.ts'
import { Journal } from '../base/journal.ts'
import type { TuningEvent, TuningRecord } from './tuning-job.ts'
import { newId, nowS } from '../client-files/client-files.ts'

export class JobFolder extends WorkloadFolder<TuningRecord> {
  readonly #events: Journal

  constructor(dir: string) {
    super(dir, 'job')
    this.#events = new Journal(join(this.dir, 'events.jsonl'))
  }

  /** The path of an adapter, given its directory name. */
  adapter(folder: string): string {
    return join(this.dir, 'adapters', folder)
  }

  /** Throws if the disk is full. */
  log(event: Pick<TuningEvent, 'message'> & Partial<TuningEvent>): void {
    const id = newId('ftevent-')
    const fullEvent: TuningEvent = {
      object: 'fine_tuning.job.event',
      id,
      created_at: nowS(),
      level: 'info',
      type: 'message',
      data: null,
      ...event
    }
    this.#events.append(JSON.stringify(fullEvent))
  }

  /** The events, newest first. */
  events(): TuningEvent[] {
    // A damaged line costs only its own event.
    const events = this.#events.lines().flatMap((line) => (tryParseJson(line) as TuningEvent | undefined) ?? [])
    return events.reverse()
  }
}
