/** `swarm job again` and `swarm job stop A B` as child processes, with a node double. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { JOB } from '../../http/_samples.ts'
import type { EarlierSubmission, JobSubmission } from '../../../jobs/job.ts'
import { DONE, setUp } from '../_ended-job.ts'
import { swarm } from '../_harness.ts'

test('a job without digests is run again with the same program and flags', async (t) => {
  const { node, run, place } = await setUp(t)
  const { workDir, env } = place
  const submitted = (): JobSubmission => node.calls.findLast(([name]) => name === 'submit')?.[1] as JobSubmission
  const envFile = join(workDir, 'secrets.env')
  writeFileSync(envFile, 'TOKEN=hidden\n')
  const flags = ['--nodes', '2', '--cpus', '3', '--env-file', 'secrets.env', '-e', 'USER_KEY', '-e', 'LR=0.1']
  const first = await swarm(['run', '--detach', ...flags, '--', 'python', 'train.py', '--lr', '2'], {
    cwd: workDir,
    env: { ...env, USER_KEY: 'k1' }
  })
  t.is(first.code, 0, first.stderr)
  const { recipe, command, env: variables, needs } = submitted()
  t.notRegex(JSON.stringify(recipe), /hidden|k1|0\.1/, 'no value of a variable is kept')
  const earlier: EarlierSubmission = {
    ...(recipe ?? { flags: {} }),
    job: JOB,
    command,
    variables: Object.keys(variables),
    archive: 'a'.repeat(64)
  }
  node.state.earlier = earlier

  const bare = await run('job', 'again', JOB, '--nodes', '3', '--name', 'my run', '--', 'python', 'new.py')
  t.is(bare.code, 2)
  t.regex(bare.stderr, /not stored: USER_KEY, LR\n/)
  t.regex(
    bare.stderr,
    /swarm job again j-\w+ -e USER_KEY=… -e LR=… --nodes 3 --name 'my run' -- python new\.py/,
    'what was typed is not lost'
  )

  const elsewhere = { cwd: place.dir, env: { ...env, USER_KEY: 'k2' } }
  const again = await swarm(['job', 'again', 'train', '--detach', '-e', 'LR=0.2', '--nodes', '3'], elsewhere)
  t.is(again.code, 0, again.stderr)
  t.deepEqual(submitted().env, { TOKEN: 'hidden', USER_KEY: 'k2', LR: '0.2' })
  t.deepEqual(submitted().command, command)
  t.like(submitted(), { source: { dir: workDir, without: [envFile] }, needs: { ...needs, nodes: 3 } })
  t.deepEqual(
    submitted().recipe,
    { ...recipe, flags: { ...recipe?.flags, nodes: '3', timeout: [] } },
    'and it can be run again'
  )

  const more = ['-e', 'LR=1', '-e', 'USER_KEY=x', '--detach']
  await run('job', 'again', JOB, ...more, '--', 'python', 'train.py', '--lr', '3')
  t.deepEqual(submitted().command, ['python', 'train.py', '--lr', '3'])
  node.state.earlier = { ...earlier, flags: { ...earlier.flags, notify: ['https://'] } }
  t.regex((await run('job', 'again', JOB, ...more)).stderr, /webhook URL .* is not stored/)
  t.is(submitted().notify, undefined, 'the setting of the node counts again')
  rmSync(envFile)
  t.regex((await run('job', 'again', JOB, ...more)).stderr, /not stored: TOKEN; .*secrets\.env no longer exists/)
  rmSync(workDir, { recursive: true })
  const gone = await swarm(['job', 'again', JOB, ...more, '-e', 'TOKEN=1'], elsewhere)
  t.is(gone.code, 2)
  t.regex(gone.stderr, /--working-dir of j-\w+: .*work does not exist/)
})

test('a notebook is not run again, and the message says what to do instead', async (t) => {
  const { node, run } = await setUp(t)
  const variables = ['SWARM_NOTEBOOK_TOKEN', 'SWARM_NOTEBOOK_IDLE_S']
  node.state.earlier = { job: JOB, command: ['python', '-m', 'x'], flags: {}, variables, archive: 'a'.repeat(64) }
  const { code, stderr } = await run('job', 'again', JOB)
  t.is(code, 2)
  t.regex(stderr, /is a notebook.*\n.*`swarm notebook`/)
})

test('a job file gives its variables again, and a job whose flags are unknown is refused', async (t) => {
  const { node, run, place } = await setUp(t)
  t.regex((await run('job', 'again', JOB)).stderr, /flags of j-\w+ are not known/)
  const file = join(place.workDir, 'job.yaml')
  writeFileSync(file, 'command: python train.py\nnodes: 2\nenv: {LR: 0.5}\n')
  t.is((await run('run', '--detach', 'job.yaml')).code, 0)
  const submitted = (): JobSubmission => node.calls.findLast(([name]) => name === 'submit')?.[1] as JobSubmission
  const { recipe, command, env, needs } = submitted()
  const earlier = { job: JOB, command, variables: Object.keys(env), archive: 'a'.repeat(64) }
  node.state.earlier = { ...earlier, flags: {}, ...recipe }
  writeFileSync(file, 'command: python other.py\nenv: {LR: 0.7, OTHER: 1}\n')
  t.is((await run('job', 'again', JOB, '--detach')).code, 0)
  t.like(submitted(), { command, env: { LR: '0.7' }, needs: { nodes: needs.nodes } })
  writeFileSync(file, 'command: [')
  const given = await run('job', 'again', JOB, '--detach', '-e', 'LR=0.9')
  t.is(given.code, 0, `a file of which nothing is needed may be broken: ${given.stderr}`)
  t.like(submitted(), { command, env: { LR: '0.9' } })
})

test('several jobs are stopped at once, and none if one of them is unknown', async (t) => {
  const { node, run } = await setUp(t)
  const other = 'j-ffeeddccbbaa0011'
  const stopped = (): unknown[] => node.calls.filter(([name]) => name === 'stop').map(([, job]) => job)
  for (const job of [JOB, other]) node.change({ job, phase: 'running', outcome: undefined }, job)
  t.regex((await run('job', 'stop', JOB, 'j-0123')).stderr, /no job 'j-0123'/)
  t.deepEqual(stopped(), [])
  const both = await run('job', 'stop', JOB, other, JOB, '--no-wait')
  t.is(both.code, 0, both.stderr)
  t.deepEqual(stopped().toSorted(), [JOB, other])
  for (const job of [JOB, other]) node.change({ phase: 'ended', outcome: DONE }, job)
  const { jobs } = JSON.parse((await run('job', 'stop', JOB, other, '--json')).stdout) as { jobs: unknown[] }
  t.is(jobs.length, 2)
})
