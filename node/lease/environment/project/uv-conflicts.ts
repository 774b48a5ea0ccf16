/** uv's `conflicts`, as `pyproject.toml` and `uv.lock` have them. */
import * as z from 'zod'
import { normalName } from '../packages/requirements.ts'
import { type PackageSet, setLabel } from './extras.ts'

const Label = z
  .looseObject({ extra: z.string().optional(), group: z.string().default('') })
  .transform(({ extra, group }) => normalName(extra === undefined ? `group ${group}` : `extra ${extra}`))

/** Of each list of labels, at most one can be installed. */
export const Conflicts: z.ZodType<string[][]> = z.array(z.array(Label)).default([])

export function conflictsOf(set: Pick<PackageSet, 'kind' | 'name'>, conflicts: string[][] = []): string[] {
  return conflicts.filter((labels) => labels.includes(normalName(setLabel(set)))).flat()
}
