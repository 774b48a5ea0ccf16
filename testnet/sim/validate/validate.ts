/** Runs the simulator's validation checks, which compare its results with published ones. */
import { runValidationCheck, type Check, type Resources, type Row } from './check.ts'
import { checkpointChecks } from './checkpoints.ts'
import { churnChecks } from './churn.ts'
import { determinismChecks } from './determinism.ts'
import { gossipChecks } from './gossip.ts'
import { gossipTheoryChecks } from './gossip-theory.ts'
import { jobChecks } from './jobs.ts'
import { levelChecks } from './levels.ts'
import { lookupChecks } from './lookups.ts'
import { recordChecks } from './records.ts'
import { spotChecks } from './spot-check.ts'
import { tableChecks } from './tables.ts'

/** All checks, in the order of their numbers. */
export const CHECKS: readonly Check[] = [
  ...lookupChecks,
  ...tableChecks,
  ...recordChecks,
  ...churnChecks,
  ...gossipTheoryChecks,
  ...gossipChecks,
  ...checkpointChecks,
  ...jobChecks,
  ...spotChecks,
  ...determinismChecks,
  ...levelChecks
].toSorted((a, b) => Number(a.id.slice(1)) - Number(b.id.slice(1)))

/** Runs the checks with the ids in `only`, or all if it is empty, one after the other. Calls `onRow` after each. */
export async function validate(
  seed: number,
  only: readonly string[] = [],
  onRow: (row: Row) => void = () => {},
  resources: Resources = {}
): Promise<Row[]> {
  const rows: Row[] = []
  for (const check of CHECKS) {
    if (only.length > 0 && !only.includes(check.id)) continue
    const row = await runValidationCheck(check, seed, resources)
    rows.push(row)
    onRow(row)
  }
  return rows
}
