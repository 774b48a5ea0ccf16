import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { deputyViewOf, mapRowOf } from '../../../deputies/_views.ts'
import type { Section } from '../../../deputies/list.ts'
import type { JobQuery } from '../../../jobs/job.ts'
import { makePlace, serveDouble, swarm } from '../_harness.ts'
import { deputyDouble, jobAt } from './_deputy-double.ts'
import { withDeputyRows } from './job-rows.ts'

interface Case {
  title: string
  reported: Section<unknown>
  isSilent?: true
  query?: JobQuery
  limit?: number
  /** When the listed rows were submitted. This machine's are from 2 and 6. */
  times: number[]
  isAsked?: true
  isComplete?: false
}

const ALL = [jobAt(5), mapRowOf('render', 4), jobAt(1, 'old')]
const WHOLE: Section<unknown> = { rows: ALL, lacks: 'none' }
const NEWEST: Section<unknown> = { rows: ALL.slice(0, 2), lacks: 'older' }
const UNREADABLE: Section<unknown> = { rows: [jobAt(5), { job: '../x' }], lacks: 'none' }

const CASES: Case[] = [
  { title: 'a complete report is enough', reported: WHOLE, times: [6, 5, 4, 2, 1] },
  { title: 'filters apply to the report', reported: WHOLE, query: { name: 'old' }, times: [6, 2, 1] },
  { title: 'missing rows are beyond the limit', reported: NEWEST, limit: 3, times: [6, 5, 4] },
  { title: 'missing rows are fetched', reported: NEWEST, times: [6, 5, 4, 2, 1], isAsked: true },
  { title: 'a silent host is not asked', reported: NEWEST, isSilent: true, times: [6, 5, 4, 2], isComplete: false },
  { title: 'an unreadable row is missed', reported: UNREADABLE, isSilent: true, times: [6, 5, 2], isComplete: false }
]

for (const { title, reported, isSilent, query = {}, limit = 20, times, isAsked = false, isComplete = true } of CASES)
  test.serial(`one list: ${title}`, async (t) => {
    const deputy = await deputyDouble(t, deputyViewOf([], isSilent ? { state: 'silent' } : {}, { rows: reported }))
    deputy.respond = () => ({ jobs: [ALL[0], ALL[2]], workloads: [ALL[1]] })
    const merged = await withDeputyRows(deputy, [jobAt(6), jobAt(2)], { query, isGrouped: true, limit, search: {} })
    t.deepEqual(
      merged.rows.map(({ submittedAt }) => submittedAt),
      times
    )
    t.deepEqual([deputy.requests.length > 0, merged.isComplete], [isAsked, isComplete])
  })

test.serial('with its host offline, commands show what they know, and say what they cannot do', async (t) => {
  const { dataDir, workDir: cwd, env } = makePlace(t)
  const { host, since, report } = deputyViewOf([jobAt(1, 'night')])
  const seenAt = Date.now() - 8 * 3_600_000
  writeFileSync(join(dataDir, 'deputy.json'), JSON.stringify({ deputy: { host, since, seenAt, report }, untold: [] }))
  const node = await serveDouble(t, dataDir)
  node.state.jobs.set(jobAt(2).job, jobAt(2))
  const table: Array<[command: string, code: number, says: RegExp]> = [
    ['ps', 0, /train +here .*\n.*night +gpubox \(8 h ago\).*\n.*does not respond; its rows are from 8 h ago/],
    ['ps --json', 0, /"deputy":\s*\{\s*"host":\s*"gpubox",\s*"seenAt"/],
    ['map list', 0, /does not respond/],
    ['job show night', 120, /gpubox, the host of your deputy, does not respond/],
    ['map stop render', 120, /'render' is not on this machine, and gpubox/],
    ['job forward night 80', 2, /works only for this machine's jobs/],
    ['job again night --no-deputy', 2, /only your deputy on gpubox has the files/],
    ['data where corpus', 125, /the list lacks that host/],
    ['data forget corpus', 125, /may still have corpus/]
  ]
  for (const [command, code, says] of table) {
    const ended = await swarm(command.split(' '), { cwd, env })
    t.regex(ended.stdout + ended.stderr, says, command)
    t.is(ended.code, code, command)
  }
})
