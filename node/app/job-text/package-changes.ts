/** Reports how the packages installed in a workload's jobs differ from those that the project specifies. */
import { plain } from '../format/text.ts'
import { responseJson, type ApiClient } from '../http/client.ts'

/** Collects the distinct package changes of the jobs. Jobs that the node no longer knows are skipped. */
export async function changesOfJobs(
  client: ApiClient,
  parts: ReadonlyArray<{ job?: string | undefined }>
): Promise<string[]> {
  const changes = new Set<string>()
  for (const job of new Set(parts.flatMap((part) => part.job ?? []))) {
    const view = await responseJson(client.jobs[':job'].$get({ param: { job } })).catch(() => undefined)
    for (const change of view?.packageChanges ?? []) changes.add(change)
  }
  return [...changes]
}

/** One warning, or none if nothing differs. */
export function changeWarnings(changes: readonly string[] = []): string[] {
  return changes.length === 0 ? [] : [`packages differ from those of the project: ${changes.map(plain).join('; ')}`]
}
