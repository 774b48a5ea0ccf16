/**
 * The folder of a fine-tuning job: `job.json`, `events.jsonl`, what the Swarm job brought back in `result`, and its adapters, each
 * in a folder of its own, in `adapters`.
 */
import { join } from 'node:path'
import { valueIn } from '../../core/text/json.ts'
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

  /** Where an adapter lies, by the name of its folder. */
  adapter(folder: string): string {
    return join(this.dir, 'adapters', folder)
  }

  /** Throws if the disk is full. */
  log(event: Pick<TuningEvent, 'message'> & Partial<TuningEvent>): void {
    const id = newId('ftevent-')
    const whole: TuningEvent = {
      object: 'fine_tuning.job.event',
      id,
      created_at: nowS(),
      level: 'info',
      type: 'message',
      data: null,
      ...event
    }
    this.#events.append(JSON.stringify(whole))
  }

  /** The newest first. */
  events(): TuningEvent[] {
    // Earlier versions went on behind an incomplete line, which a crash had left.
    const events = this.#events.lines().flatMap((line) => (valueIn(line) as TuningEvent | undefined) ?? [])
    return events.reverse()
  }
}
