/** Decides how long a deputy keeps uploads and results. */
import type { DeputyReport } from '../../deputies/report.ts'
import type { ApiClient } from '../http/client.ts'

export interface RetentionOptions {
  client: ApiClient
  /** The directory of snapshots and results. */
  root: string
  quotaBytes: number
  /** Measures all that the deputy stores. */
  usedBytes: () => Promise<number>
}

export class Retention {
  constructor(_options: RetentionOptions) {}

  /** Deletes what is due, and says what is left. Called for each report. */
  async review(): Promise<Pick<DeputyReport, 'isBusy' | 'uncollected'>> {
    return { isBusy: true, uncollected: [] }
  }

  /** Makes room for an upload. @throws ApiError ERR_DEPUTY_FULL */
  async admit(_sizeBytes: number): Promise<void> {}

  /** Called once the user has downloaded a result directory completely. */
  async markCollected(_folder: string): Promise<void> {}
}
