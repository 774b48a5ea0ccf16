import fs from 'node:fs'
import { basename, join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import test from 'ava'
import { type Job, Machine } from './_machine.ts'
import type { Decision } from './plan.ts'

const NAME = 'mlflow.db'

/** Adds a run to the database in `folder`. A program that is killed leaves it in `mlflow.db-wal`. */
function addRun(folder: string, run: string, end: 'closed' | 'killed' = 'closed'): void {
  const database = new DatabaseSync(join(folder, NAME))
  database.exec(`pragma journal_mode=wal; create table if not exists runs (name); insert into runs values ('${run}')`)
  const files = filesIn(folder).map((name) => ({ name, content: fs.readFileSync(join(folder, name)) }))
  database.close()
  if (end === 'killed') for (const { name, content } of files) fs.writeFileSync(join(folder, name), content)
}

function filesIn(folder: string): string[] {
  return fs.readdirSync(folder).filter((name) => name.startsWith(NAME))
}

function runsIn(folder: string): unknown[] {
  using database = new DatabaseSync(join(folder, NAME))
  const rows = database.prepare('select name from runs').all()
  return rows.map(({ name }) => name)
}

/** A job that gets the database, and adds a run. Like a real result, its own lacks the files that did not change. */
async function train(machine: Machine, end: 'closed' | 'killed'): Promise<Job> {
  const job = await machine.run([{}])
  const [folder = ''] = job.folders
  const sent = filesIn(machine.project)
  for (const name of sent) fs.copyFileSync(join(machine.project, name), join(folder, name))
  addRun(folder, 'job', end)
  for (const name of filesIn(folder).filter((each) => sent.includes(each)))
    if (fs.readFileSync(join(folder, name)).equals(fs.readFileSync(join(machine.project, name))))
      fs.rmSync(join(folder, name))
  return job
}

function outcomes(files: readonly Decision[]): Record<string, string> {
  return Object.fromEntries(files.map(({ path, action, reason }) => [basename(path), reason ?? action]))
}

for (const end of ['closed', 'killed'] as const) {
  test(`the runs of a ${end} job are added to the database`, async (t) => {
    using machine = new Machine()
    addRun(machine.project, 'first')
    await (await train(machine, end)).apply()
    t.deepEqual(runsIn(machine.project), ['first', 'job'])
  })

  for (const localEnd of ['closed', 'killed'] as const)
    test(`a ${end} job does not destroy a ${localEnd} local run that came after the submission`, async (t) => {
      using machine = new Machine()
      addRun(machine.project, 'first')
      const job = await train(machine, end)
      addRun(machine.project, 'local', localEnd)
      t.true((await job.apply()).every(({ action }) => action === 'keep'))
      t.deepEqual(runsIn(machine.project), ['first', 'local'])
    })
}

test('a database is not put below the old journal, which would hide its runs', async (t) => {
  using machine = new Machine()
  addRun(machine.project, 'first', 'killed')
  t.deepEqual(outcomes(await (await train(machine, 'closed')).apply()), { [NAME]: 'database' })
  t.deepEqual(runsIn(machine.project), ['first'])
})

test('replacing a database that the job did not get needs a yes, for its journal too', async (t) => {
  using machine = new Machine({ '.gitignore': `${NAME}*\n` })
  addRun(machine.project, 'first')
  const job = await machine.run([{}])
  addRun(job.folders[0] ?? '', 'job', 'killed')
  const questions = ['unsent']
  t.like(await job.apply({ confirm: async () => false }), [{ questions }, { questions }, { questions }])
  t.deepEqual(runsIn(machine.project), ['first'])
})
