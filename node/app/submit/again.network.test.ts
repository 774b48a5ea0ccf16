/** What a repeated job really gets, from the CLI and from the API, on a real node whose programs only note their input. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { Feature } from '../../../protocol/fit/features.ts'
import { swarmVersion } from '../../core/installation.ts'
import { TestNetwork, unit } from '../../jobs/running/_network.ts'
import { valueHash } from '../../jobs/running/requester/job-inputs.ts'
import { makePlace, swarm } from '../cli/_harness.ts'
import { mayUseRemotely, mayUse } from '../dashboard/rights.ts'
import { responseJson, apiClient } from '../http/client.ts'
import { serveApi } from '../http/server.ts'
import { socketPath } from '../http/socket.ts'
import { earlierVariables } from './earlier-variables.ts'

const TIMEOUT_MS = 300_000
const SMALL = '--detach --only mine --cpus 1 --memory 300MB'

/** File contents by path. Null removes a file. */
type Files = Record<string, string | null>

interface Received {
  env: Record<string, string>
  files: string[]
}

async function setUp(t: ExecutionContext, files: Files, beforeExit = async (): Promise<void> => {}) {
  t.timeout(TIMEOUT_MS)
  let received: Received = { env: {}, files: [] }
  const network: TestNetwork = await TestNetwork.create(t, {
    async program(_, { SWARM_DECLARED: _declared, SWARM_LOCAL_PATHS: _paths, SWARM_STDIN: _stdin, TZ: _zone, ...env }) {
      const own = join(network.dir, 'anna')
      const lease = readdirSync(own).find((name) => name.startsWith('double-')) ?? ''
      received = { env, files: readdirSync(join(own, lease, 'work')).filter((name) => name !== 'swarm-results') }
      await beforeExit()
      return 0
    }
  })
  const versions = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64', features: [Feature.slurm] }
  const node = await network.start('anna', 'provider', {
    settings: { units: [unit], builds: true, diskMib: 10_000, versions }
  })
  const { dataDir, workDir, env } = makePlace(t)
  const socket = socketPath(dataDir)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket })).close)
  const client = apiClient(socket)
  const write = (changed: Files): void => {
    for (const [name, text] of Object.entries(changed)) {
      const path = join(workDir, name)
      mkdirSync(dirname(path), { recursive: true })
      if (text === null) rmSync(path)
      else writeFileSync(path, text)
    }
  }
  write({ 'main.py': '', 'train.py': null, ...files })
  const finish = async (job: string, said: string) => {
    t.like(await node.wait(job), { outcome: { cause: 'succeeded' } })
    await node.result(job)
    return { job, said, ...received }
  }
  /** Runs a command that submits a job. Rejects with its error message. */
  const cli = async (line: string, shell: Record<string, string> = {}) => {
    // An applied result would be a change of the project.
    const variables = { ...env, SWARM_IN_PLACE: 'false', ...shell }
    const { code, stdout, stderr } = await swarm(line.split(' '), { cwd: workDir, env: variables })
    if (code !== 0) throw new Error(stderr)
    return await finish(stdout.trim(), stderr.replaceAll(`${workDir}/`, ''))
  }
  const again = {
    CLI: async (job: string) => await cli(`job again ${job} --detach`),
    async API(job: string) {
      const made = await responseJson(client.jobs[':job'].again.$post({ param: { job }, json: {} }))
      return await finish(made.job, made.differences.join('\n').replaceAll(`${workDir}/`, ''))
    }
  }
  return { network, node, client, workDir, write, finish, cli, again }
}

const DIFFERENCE = /changed|compared|another value|sets|is now|runs after/
const JOB_FILE = 'command: python main.py\n'
const PROGRAM = '-- python main.py'

interface Row {
  files: Files
  run: string
  edit?: Files
  /** Default: the repeated job gets the first one's variables and files, and nothing differs. */
  refused?: RegExp
  said?: RegExp
}

const ROWS: Record<string, Row> = {
  'a flag over a job file': {
    files: { 'job.yaml': `${JOB_FILE}env: {LR: 0.1}` },
    run: 'job.yaml -e LR=0.5',
    refused: /not stored: LR; .*job\.yaml has another value for LR/
  },
  'a flag over an env file': {
    files: { vars: 'LR=0.1' },
    run: `--env-file vars -e LR=0.5 ${PROGRAM}`,
    refused: /vars has another value for LR/
  },
  'a flag over a SkyPilot task': {
    files: { 'task.yaml': 'run: python main.py\nenvs: {LR: 0.1, SEED: 1}' },
    run: 'task.yaml -e LR=0.5',
    refused: /not stored: LR; /
  },
  'an edited env file': {
    files: { vars: 'LR=0.1\nSEED=1' },
    run: `--env-file vars ${PROGRAM}`,
    edit: { vars: 'LR=0.2\nSEED=1' },
    refused: /not stored: LR; /
  },
  'a new variable in an env file': {
    files: { vars: 'LR=0.1' },
    run: `--env-file vars ${PROGRAM}`,
    edit: { vars: 'LR=0.1\nDEBUG=1' },
    said: /vars sets DEBUG/
  },
  "a job file's env file": {
    files: { 'job.yaml': `${JOB_FILE}envFile: vars\nenv: {LR: 0.10}`, vars: 'TOKEN=abc\nLR=1' },
    run: 'job.yaml'
  },
  'a value that has moved to a source of lower precedence': {
    files: { 'job.yaml': JOB_FILE, vars: 'LR=0.1' },
    run: 'job.yaml --env-file vars',
    edit: { 'job.yaml': `${JOB_FILE}env: {LR: 0.1}`, vars: 'LR=0.2' }
  },
  'an env file that the job file no longer names': {
    files: { 'job.yaml': `${JOB_FILE}envFile: vars`, vars: 'TOKEN=abc' },
    run: 'job.yaml',
    edit: { 'job.yaml': `${JOB_FILE}env: {TOKEN: abc}` }
  },
  'a dstack task': {
    files: { 'task.yaml': 'type: task\ncommands: [python main.py]\nenv: [LR=0.1]' },
    run: 'task.yaml'
  },
  'a Slurm batch script': {
    files: { 'train.sbatch': '#!/bin/sh\n#SBATCH --export=LR=0.1\npython main.py\n' },
    run: 'train.sbatch'
  },
  'edited code': { files: {}, run: PROGRAM, edit: { 'main.py': 'print(2)' }, said: /work has changed since j-/ },
  'an edited dataset': {
    files: { 'rows/a': '1', 'labels/a': '1' },
    run: `--data rows=rows --data labels=labels ${PROGRAM}`,
    edit: { 'rows/a': '22' },
    said: /^(?![^]*dataset labels)[^]*the dataset rows has changed/
  },
  'edited requirements outside the working directory': {
    files: { '../needs.txt': 'tqdm==4.0' },
    run: `--requirements ../needs.txt ${PROGRAM}`,
    edit: { '../needs.txt': 'tqdm==4.1' },
    said: /requested packages .* have changed/
  }
}

for (const [title, { files, run, edit = {}, refused, said }] of Object.entries(ROWS))
  test.serial(`a job is repeated, refused or compared: ${title}`, async (t) => {
    const { node, write, cli, again } = await setUp(t, files)
    const first = await cli(`run ${SMALL} ${run}`)
    write(edit)
    for (const [via, repeat] of Object.entries(again)) {
      if (refused !== undefined) {
        await t.throwsAsync(repeat(first.job), { message: refused }, via)
        t.is(node.jobs().length, 1)
        continue
      }
      const second = await repeat(first.job)
      if (said === undefined) t.notRegex(second.said, DIFFERENCE, via)
      else t.regex(second.said, said, via)
      const third = await again.API(second.job)
      for (const { env, files } of [second, third]) t.deepEqual([env, files], [first.env, first.files], via)
    }
  })

test.serial('the shell supplies only the same value, and a passed one is used and reported', async (t) => {
  const { cli } = await setUp(t, {})
  const { job } = await cli(`run ${SMALL} -e NAMED -e TYPED=b ${PROGRAM}`, { NAMED: 'a' })
  const again = `job again ${job} --detach`
  t.like(await cli(again, { NAMED: 'a', TYPED: 'b' }), { env: { NAMED: 'a', TYPED: 'b' } })
  await t.throwsAsync(cli(again, { NAMED: 'x', TYPED: 'b' }), {
    message:
      /environment has another value for NAMED\n.*swarm job again j-\w+ -e NAMED=… --detach; or take the current values with -e NAMED/
  })
  const chosen = await cli(`${again} --quiet -e NAMED -e TYPED=b`, { NAMED: 'x' })
  t.like(chosen.env, { NAMED: 'x', TYPED: 'b' })
  t.regex(chosen.said, /another value for NAMED/)
  t.notRegex(chosen.said, /TYPED/)
})

test.serial('the env file of unset variables is not uploaded', async (t) => {
  const { cli } = await setUp(t, { 'job.yaml': `${JOB_FILE}envFile: vars`, vars: 'TOKEN=abc' })
  const { job } = await cli(`run ${SMALL} job.yaml`)
  const { env, files, said } = await cli(`job again ${job} --detach --unset env`)
  t.deepEqual([env, files], [{}, ['main.py']])
  t.notRegex(said, DIFFERENCE)
})

test.serial('a replaced dataset is not uploaded as code', async (t) => {
  const { cli } = await setUp(t, { 'private/a': '1', 'public/a': '2' })
  const { job } = await cli(`run ${SMALL} --data rows=private ${PROGRAM}`)
  const { files, said } = await cli(`job again ${job} --detach --data rows=public`)
  t.deepEqual(files, ['main.py'])
  t.regex(said, /private is not uploaded with the code/)
})

test.serial('a name that means another job by now is reported, also while the job waits for it', async (t) => {
  let held = Promise.resolve()
  const { client, cli, again, finish } = await setUp(t, {}, async () => await held)
  const old = await cli(`run ${SMALL} --name prep ${PROGRAM}`)
  const { job } = await cli(`run ${SMALL} --after prep --data rows=job:prep ${PROGRAM}`)
  t.is((await again.API(job)).said, '')
  const { promise, resolve } = Promise.withResolvers<void>()
  held = promise
  const submit = async (job: string) =>
    await responseJson(client.jobs[':job'].again.$post({ param: { job }, json: {} }))
  const latest = await submit(old.job)
  const waiting = await submit(job)
  resolve()
  t.deepEqual(waiting.differences, [
    `the dataset rows is now the result of ${latest.job}; for ${job}, it was the result of ${old.job}`,
    `this job runs after ${latest.job}; ${job} ran after ${old.job}`
  ])
  await finish(waiting.job, '')
  t.is((await again.API(waiting.job)).said, '')
})

test.serial("a client's job gets its env file again, and a dry run only lists the differences", async (t) => {
  const { node, client, workDir, write, finish, again } = await setUp(t, { vars: 'TOKEN=abc' })
  const fields = { command: 'python main.py', envFile: 'vars', cpus: 1, memory: '300MB' }
  const { job } = await responseJson(client.run.job.$post({ json: { folder: workDir, job: fields } }))
  await finish(job, '')
  t.like(await again.API(job), { env: { TOKEN: 'abc' }, files: ['main.py'], said: '' })
  write({ 'main.py': 'print(2)' })
  const planned = await responseJson(client.jobs[':job'].again.$post({ param: { job }, json: { dryRun: true } }))
  t.regex(planned.differences.join(), /has changed/)
  t.like(await node.wait(planned.job), { dryRun: true, startedAt: undefined })
})

test.serial('a job of 0.5.0 is repeated, and what could not be compared is named', async (t) => {
  const { node, cli, again } = await setUp(t, { 'job.yaml': `${JOB_FILE}envFile: vars`, vars: 'TOKEN=abc' })
  const first = await cli(`run ${SMALL} job.yaml`)
  const submission = node.submission.bind(node)
  const { inputs: _inputs, without: _without, ...released } = await submission(first.job)
  node.submission = async (job) => (job === first.job ? released : await submission(job))
  for (const repeat of Object.values(again)) {
    const { env, files, said } = await repeat(first.job)
    t.deepEqual([env, files], [first.env, ['main.py']])
    t.regex(said, /could not be compared: TOKEN from vars\n.*could not be compared with j-\w+: packages/)
  }
})

test.serial('a resumed fine-tuning needs the same values, except those that it sets itself', async (t) => {
  const { node, cli } = await setUp(t, { vars: 'TOKEN=a\nSEED=1' })
  const { job } = await cli(`run ${SMALL} --env-file vars -e TOKEN=b -e SEED=2 ${PROGRAM}`)
  const match = async (hashes: string[]) => await node.matchVariables(job, hashes)
  const caller = { typed: {}, own: { TOKEN: 'b' }, match, commandWith: (flags: string) => flags }
  const earlier = await node.submission(job)
  t.deepEqual((await earlierVariables(earlier, caller, ['SEED'])).values, { TOKEN: 'b' })
  await t.throwsAsync(
    earlierVariables(earlier, { ...caller, distrustsNode: true }, ['SEED']),
    { message: /not stored: TOKEN; / },
    'a confined node gets no variable of the shell that the job did not name'
  )
})

test.serial("only the node's owner can test a guess of a value", async (t) => {
  const { network, node, cli } = await setUp(t, {})
  const value = 'canary-51c2'
  const { job } = await cli(`run ${SMALL} -e TOKEN=${value} ${PROGRAM}`)
  const right = valueHash(job, 'TOKEN', value)
  t.deepEqual(await node.matchVariables(job, [valueHash(job, 'TOKEN', 'wrong'), right]), [right])
  for (const may of [mayUse, mayUseRemotely]) t.false(may('POST', `/v1/jobs/${job}/variables/match`))
  const shown = JSON.stringify([await node.submission(job), (await node.story(job)).view])
  await node.close()
  const stored = readdirSync(network.dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => readFileSync(join(entry.parentPath, entry.name), 'latin1'))
  t.true(
    stored.some((text) => text.includes('"TOKEN"')),
    'the store is readable here'
  )
  for (const text of [shown, ...stored]) t.false(text.includes(value) || text.includes(right))
})
