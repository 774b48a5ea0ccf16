/** Rewrites the flag names in CLI advice as MCP tool arguments. */
import { ownValue } from '../../../protocol/own-value.ts'
import { JOB_FIELDS } from '../../jobs/fields/table.ts'
import { flagLabel, type LabelOf } from '../submit/job/needs.ts'

/** Tool arguments whose names differ from the flags of `swarm run`. */
const LABELS: Readonly<Record<string, string>> = {
  workingDir: 'folder',
  maxTime: 'minutes',
  maxPrice: 'max_cost',
  egress: 'internet'
}

export const labelOf: LabelOf = (key) =>
  ownValue(LABELS, key) ?? (Object.hasOwn(JOB_FIELDS, key) ? key : flagLabel(key).replace('--', ''))

/** `--max-time` → `minutes` */
export function flagsToToolArguments(text: string): string {
  return text.replaceAll(/--([a-z]+(?:-[a-z]+)*)/g, (_, flag: string) =>
    labelOf(flag.replaceAll(/-([a-z])/g, (_dash, letter: string) => letter.toUpperCase()))
  )
}
