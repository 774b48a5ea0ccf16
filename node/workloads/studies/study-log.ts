/** The state of one study, derived from its journal. Each line holds one decision and its timestamp. */
import { join } from 'node:path'
import { decodeRecords, encodeRecords } from '../../../protocol/journal.ts'
import { applyStudy, EMPTY_STUDY, nextTasks, type Study, type StudyRecord } from '../../../protocol/tune/study.ts'
import { Journal } from '../base/journal.ts'
import { TrialPace } from './pace.ts'

/** When a trial began and ended. The protocol's state has no times. */
export interface TrialTimes {
  startedAt?: number
  placedAt?: number
  endedAt?: number
}

/** Writes records to the journal first, and then applies them. A study that is killed continues from its journal. */
export class StudyLog {
  /** Keyed by trial number. */
  readonly trialTimes = new Map<number, TrialTimes>()
  readonly pace = new TrialPace()
  readonly #journal: Journal
  #study: Study = EMPTY_STUDY
  #endedAt: number | undefined

  /**
   * @param dir the study's state directory
   * @throws WorkloadError DAMAGED
   */
  constructor(dir: string) {
    this.#journal = new Journal(join(dir, 'journal'))
    this.#journal.replay('study', (line) => {
      const space = line.indexOf(' ')
      this.#apply(Number(line.slice(0, space)), decodeRecords<StudyRecord>(line.slice(space + 1)))
    })
  }

  get study(): Study {
    return this.#study
  }

  /** Undefined until all trials have ended and no more will follow. */
  get endedAt(): number | undefined {
    return this.#endedAt
  }

  /** Throws if the records cannot be written, and leaves the state as it was. */
  append(records: StudyRecord[]): void {
    const at = Date.now()
    this.#journal.append(`${at} ${encodeRecords(records)}`)
    this.#apply(at, records)
  }

  #apply(at: number, records: readonly StudyRecord[]): void {
    for (const record of records) {
      this.#study = applyStudy(this.#study, record)
      if ('trial' in record) this.#noteTimes(at, record)
      this.pace.note(at, record)
    }
    this.#endedAt = nextTasks(this.#study, 0).over ? (this.#endedAt ?? at) : undefined
  }

  #noteTimes(at: number, { type, trial }: Extract<StudyRecord, { trial: number }>): void {
    if (type === 'trial/retried') this.trialTimes.delete(trial)
    const times = this.trialTimes.get(trial) ?? {}
    this.trialTimes.set(trial, times)
    if (type === 'trial/started') times.startedAt ??= at
    if (type === 'trial/placed') times.placedAt ??= at
    if (type === 'trial/ended') times.endedAt = at
  }
}
