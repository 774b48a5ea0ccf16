import test from 'ava'
import { Machine, type Tree } from './_machine.ts'
import { forgetUnresumable, noteUnresumable, readUnresumable } from './incomplete.ts'

const OUTPUT = { 'out/rows': '1', 'swarm-output.txt': 'out/rows\n' }

/** The results of the members, and what a new job would lack. */
const ROWS: Record<string, [Tree[], string[]]> = {
  'all files in the project': [[{ cursor: '1', rows: '1' }], []],
  'no progress in the project': [[{ ...OUTPUT, 'swarm-home/rows': '1' }], []],
  'an empty directory in the output': [[{ ...OUTPUT, 'out/plots': '/' }], []],
  'a cursor beside the output': [[{ ...OUTPUT, 'out/cursor': '1' }], ['$SWARM_OUTPUT/out/rows']],
  'a consumed input': [[{ ...OUTPUT, 'swarm-deleted.txt': 'input\n' }], ['$SWARM_OUTPUT/out/rows']],
  'a cursor on another member': [[{ cursor: '1' }, OUTPUT], ['$SWARM_OUTPUT/out/rows']],
  'hidden rows in the home': [[{ cursor: '1', 'swarm-home/.app/rows': '1' }], ['~/.app/rows']]
}

for (const [title, [members, lacking]] of Object.entries(ROWS))
  test(`a new job ${lacking.length === 0 ? 'can' : 'cannot'} follow a backup with ${title}`, async (t) => {
    using machine = new Machine({ input: '1' })
    const { dataDir, project } = machine
    const job = await machine.run(members)
    await noteUnresumable(dataDir, job.record, job.folders, await job.apply())
    t.deepEqual(
      readUnresumable(dataDir, project).flatMap(({ paths }) => paths),
      lacking
    )
    forgetUnresumable(dataDir, job.record)
    t.deepEqual(readUnresumable(dataDir, project), [])
  })

test('a backup that was declined holds up no job', async (t) => {
  using machine = new Machine()
  const job = await machine.run([{ ...OUTPUT, cursor: '1' }])
  const files = await job.apply({ doubts: ['incomplete'], confirm: async () => false })
  await noteUnresumable(machine.dataDir, job.record, job.folders, files)
  t.deepEqual(readUnresumable(machine.dataDir, machine.project), [])
})
