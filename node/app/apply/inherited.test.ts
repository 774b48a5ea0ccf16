/** A job with `--after` has started from the files of a job that was not applied yet. */
import fs from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { Machine, readTree, type Tree } from './_machine.ts'
import { isComplete } from './apply.ts'
import { addInherited } from './baseline.ts'

const UNASKED = { isRequested: false }

/** The first job appends `a`. `meanwhile` runs before it is applied, and `between` after that. */
async function applyChain(
  result: Tree,
  steps: Partial<Record<'meanwhile' | 'between', (machine: Machine) => Promise<unknown>>> = {}
) {
  using machine = new Machine({ rows: 'h\n' })
  const first = await machine.run([{ rows: 'h\na\n', 'out/model': '1' }])
  const second = await machine.run([result], { continues: [first.record.job] })
  await steps.meanwhile?.(machine)
  await first.apply(UNASKED)
  await steps.between?.(machine)
  const appended: Array<[string, number]> = result['rows']?.startsWith('h\na\n')
    ? [[join(machine.project, 'rows'), 4]]
    : []
  await addInherited(machine.dataDir, second.record, new Map(appended))
  const isWhole = isComplete(await second.apply(UNASKED), second.record, false)
  return { isWhole, tree: readTree(machine.project) }
}

const addRow = async (machine: Machine) => fs.appendFileSync(join(machine.project, 'rows'), 'mine\n')
const runJob = (rows: string) => async (machine: Machine) => await (await machine.run([{ rows }])).apply(UNASKED)

test("it may rewrite and delete the earlier job's files", async (t) => {
  const result = { rows: 'new', 'swarm-deleted.txt': 'out\nout/model\n' }
  t.deepEqual(await applyChain(result), { isWhole: true, tree: { rows: 'new' } })
})

for (const [when, steps, rows] of [
  ['alone', {}, 'h\na\nb\n'],
  ["beside the user's row", { meanwhile: addRow }, 'h\nmine\na\nb\n'],
  ["after another job's row", { meanwhile: runJob('h\nx\n') }, 'h\nx\na\nb\n'],
  ["before a later job's row", { between: runJob('h\na\nc\n') }, 'h\na\nc\nb\n']
] as const)
  test(`its row arrives once, ${when}`, async (t) => {
    t.like(await applyChain({ rows: 'h\na\nb\n' }, steps), { isWhole: true, tree: { rows } })
  })

test("it does not rewrite the user's row", async (t) => {
  t.like(await applyChain({ rows: 'new' }, { meanwhile: addRow }), { isWhole: false, tree: { rows: 'h\nmine\na\n' } })
})
