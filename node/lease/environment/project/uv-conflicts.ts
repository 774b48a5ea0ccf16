/** Parses uv's `conflicts` setting in `pyproject.toml` and `uv.lock`. */
import * as z from 'zod'
import { normalName } from '../packages/requirements.ts'
import { type PackageSet, setLabel } from './extras.ts'

const Label = z
  .looseObject({ extra: z.string().optional(), group: z.string().default('') })
  .transform(({ extra, group }) => normalName(extra === undefined ? `group ${group}` : `extra ${extra}`))

/** Lists of mutually exclusive extras and groups, as labels such as `extra cpu`. */
export const Conflicts: z.ZodType<string[][]> = z.array(z.array(Label)).default([])

export function conflictsOf(set: Pick<PackageSet, 'kind' | 'name'>, conflicts: string[][] = []): string[] {
  return conflicts.filter((labels) => labels.includes(normalName(setLabel(set)))).flat()
}
