/** How the packages of a workload's jobs differ from those of their project. */
import { plain } from '../format/text.ts'
import { answer, type ApiClient } from '../http/client.ts'

/** Each change once. A job that the node has forgotten has none. */
export async function changesOfJobs(
  client: ApiClient,
  parts: ReadonlyArray<{ job?: string | undefined }>
): Promise<string[]> {
  const changes = new Set<string>()
  for (const job of new Set(parts.flatMap((part) => part.job ?? []))) {
    const view = await answer(client.jobs[':job'].$get({ param: { job } })).catch(() => undefined)
    for (const change of view?.packageChanges ?? []) changes.add(change)
  }
  return [...changes]
}

/** One warning, or none if nothing differs. */
export function changeWarnings(changes: readonly string[] = []): string[] {
  return changes.length === 0 ? [] : [`packages differ from those of the project: ${changes.map(plain).join('; ')}`]
}
