/** The deputy's rows of `swarm ps`, for its report. */
import type { DeputyReport } from '../../deputies/report.ts'
import type { ApiClient } from '../http/client.ts'

export async function listingOf(_client: ApiClient): Promise<DeputyReport['list']> {
  return undefined
}
