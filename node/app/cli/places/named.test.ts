import test from 'ava'
import type { Command } from 'commander'
import { deputyViewOf } from '../../../deputies/_views.ts'
import type { DeputyView } from '../../../deputies/own/schema.ts'
import type { ListedJob } from '../../../jobs/job.ts'
import { DEPUTY, runsOnHost } from '../../remote/commands.ts'
import { findTies, type NewWork } from '../../remote/deputy-submission.ts'
import { findNamed } from '../../remote/locate.ts'
import { plainSink } from '../../terminal/output.ts'
import { createProgram } from '../program.ts'
import { deputyDouble, jobAt } from './_deputy-double.ts'
import { type NamingInvocation, namingOf } from './commands.ts'
import { printChoice } from './named.ts'

interface Case {
  title: string
  name?: string
  own: ListedJob[]
  deputy: DeputyView
  /** What the deputy lists. It is asked only in these cases. */
  asked?: ListedJob[] | 'fails'
  place: string | undefined
  says: RegExp
}

const NOTHING = /^$/
const UNSURE = /your deputy on gpubox may have a later one/
const truncated = (jobs: ListedJob[]): DeputyView => deputyViewOf(jobs, {}, { jobs: { rows: jobs, lacks: 'older' } })

const CASES: Case[] = [
  { title: 'only here', own: [jobAt(1)], deputy: deputyViewOf([]), place: 'here', says: NOTHING },
  { title: 'only at the deputy', own: [], deputy: deputyViewOf([jobAt(1)]), place: 'deputy', says: NOTHING },
  { title: 'in neither place', own: [], deputy: deputyViewOf([]), place: undefined, says: NOTHING },
  {
    title: 'later here',
    own: [jobAt(2)],
    deputy: deputyViewOf([jobAt(1)]),
    place: 'here',
    says: /means the job j-0+2 on this machine.*\n.*on gpubox, use its ID, j-0+1/
  },
  {
    title: 'later at the deputy',
    own: [jobAt(1)],
    deputy: deputyViewOf([jobAt(2)]),
    place: 'deputy',
    says: /means the job j-0+2 on gpubox.*\n.*on this machine, use its ID, j-0+1/
  },
  {
    title: 'a later dry run does not count',
    own: [jobAt(2, 'train', { dryRun: true })],
    deputy: deputyViewOf([jobAt(1)]),
    place: 'deputy',
    says: /on gpubox/
  },
  {
    title: 'a running deputy has a job that is newer than its report',
    own: [jobAt(1)],
    deputy: deputyViewOf([], { state: 'running' }),
    asked: [jobAt(2)],
    place: 'deputy',
    says: /j-0+2 on gpubox/
  },
  {
    title: 'the job did not fit into the report',
    own: [jobAt(1)],
    deputy: truncated([jobAt(3, 'other')]),
    asked: [jobAt(2)],
    place: 'deputy',
    says: /j-0+2 on gpubox/
  },
  {
    title: 'what the report lacks is older',
    own: [jobAt(4)],
    deputy: truncated([jobAt(3, 'other')]),
    place: 'here',
    says: NOTHING
  },
  {
    title: 'the deputy fails to respond',
    own: [jobAt(1)],
    deputy: deputyViewOf([], { state: 'running' }),
    asked: 'fails',
    place: 'here',
    says: UNSURE
  },
  {
    title: 'a silent host',
    own: [jobAt(1)],
    deputy: deputyViewOf([], { state: 'silent' }),
    place: 'here',
    says: UNSURE
  },
  {
    title: 'a silent host has reported the later job',
    own: [jobAt(1)],
    deputy: deputyViewOf([jobAt(2)], { state: 'silent' }),
    place: 'deputy',
    says: /j-0+2 on gpubox/
  },
  {
    title: 'an ID',
    name: jobAt(1).job,
    own: [jobAt(2)],
    deputy: deputyViewOf([jobAt(1)]),
    place: 'deputy',
    says: NOTHING
  }
]

for (const { title, name = 'train', own, deputy: view, asked, place, says } of CASES)
  test.serial(`finding a name: ${title}`, async (t) => {
    const deputy = await deputyDouble(t, view, own)
    if (Array.isArray(asked)) deputy.respond = () => ({ jobs: asked })
    const named = await findNamed(deputy, ['job'], name)
    let text = ''
    printChoice(
      plainSink((more) => (text += more)),
      deputy,
      'logs',
      named
    )
    t.is<unknown, unknown>(named.place, place)
    t.regex(text, says)
    t.is(deputy.requests.length > 0, asked !== undefined)
  })

for (const { title, name = 'train', own, deputy: view, asked, place, says } of CASES)
  test.serial(`a submission that reads a job goes to the same place: ${title}`, async (t) => {
    const deputy = await deputyDouble(t, view, own)
    if (Array.isArray(asked)) deputy.respond = () => ({ jobs: asked, maps: [] })
    const body = { source: { dir: '' }, data: [{ name: 'input', path: `job:${name}` }] } as NewWork['body']
    let text = ''
    const err = plainSink((more) => (text += more))
    const ties = await findTies(deputy, { kind: 'job', name: 'next', body }, false, err)
    t.deepEqual(ties, place === undefined ? {} : { [place]: `needs ${name}` })
    t.is(UNSURE.test(text), says === UNSURE)
  })

test.serial('the start of an ID that fits a job in each place is refused', async (t) => {
  const deputy = await deputyDouble(t, deputyViewOf([jobAt(1)]), [jobAt(2)])
  await t.throwsAsync(findNamed(deputy, ['job'], 'j-00'), { message: /several job IDs.*j-0+2, j-0+1/ })
})

test.serial('each command of --on looks in both places, unless it names no work', async (t) => {
  const pathsOf = (command: Command): string[] =>
    command.commands.flatMap((child) => [child.name(), ...pathsOf(child).map((path) => `${child.name()} ${path}`)])
  const supportsOn = (path: string): boolean => {
    try {
      return runsOnHost(path, DEPUTY, true)
    } catch {
      return false
    }
  }
  const invocation = { args: ['name'], flags: { resume: 'name' } } as NamingInvocation
  const others = pathsOf(await createProgram([])).filter((path) => supportsOn(path) && !namingOf(path, invocation))
  const lists = ['ps', 'job list', 'map list', 'tune list', 'pipeline list']
  const withoutNames = ['run', 'map', 'tune', 'tune schema', 'pipeline', 'queue', 'providers']
  const ofJobs = others.filter((path) => !path.startsWith('serve'))
  t.deepEqual(ofJobs.toSorted(), [...lists, ...withoutNames].toSorted())
})
