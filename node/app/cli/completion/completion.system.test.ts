/** Completion in a real bash, with the jobs of a node double. */
import { execFile } from 'node:child_process'
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { JOB } from '../../http/_samples.ts'
import { setUp } from '../_ended-job.ts'
import { MAIN } from '../_harness.ts'

const ACTIVE = 'j-ffeeddccbbaa0011'

test('bash completes commands, flags and jobs, and leaves files to the shell', async (t) => {
  const { node, run, place } = await setUp(t)
  node.change({ job: ACTIVE, phase: 'running', outcome: undefined }, ACTIVE)
  const bin = join(place.dir, 'bin')
  mkdirSync(bin)
  writeFileSync(join(bin, 'swarm'), `#!/bin/sh\nexec '${process.execPath}' -- '${MAIN}' "$@"\n`)
  chmodSync(join(bin, 'swarm'), 0o755)
  const script = join(place.dir, 'swarm.bash')
  writeFileSync(script, (await run('completion', 'bash')).stdout)
  const typed = `source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _swarm; printf '%s\\n' "\${COMPREPLY[@]}"`
  const completed = async (...words: string[]): Promise<string[]> => {
    const env = { ...place.env, PATH: `${bin}:${process.env['PATH']}` }
    const { stdout, stderr } = await promisify(execFile)('bash', ['-c', typed, script, 'swarm', ...words], { env })
    t.is(stderr, '')
    return stdout.split('\n').filter((line) => line !== '')
  }
  /** Nobody waits longer than a second for the names of jobs, so there are none while the machine is too busy. */
  const completedJobs = async (...words: string[]): Promise<string[]> => {
    for (;;) {
      const jobs = await completed(...words)
      if (jobs.length > 0) return jobs
    }
  }
  t.deepEqual(await completed('st'), ['start', 'stop', 'status'])
  t.deepEqual(await completed('pi'), ['pipeline'])
  t.deepEqual(await completed('pipeline', 'w'), ['watch'])
  t.deepEqual(await completed('maintainer', 'p'), ['publish'])
  t.deepEqual(await completedJobs('cancel', ''), [ACTIVE])
  t.deepEqual(await completedJobs('ssh', ''), [ACTIVE])
  t.deepEqual((await completedJobs('logs', 'j-')).toSorted(), [JOB, ACTIVE])
  t.deepEqual(await completed('job', 'l'), ['list', 'logs'])
  t.deepEqual(await completed('--data-dir', 'job', 'dr'), ['drain'], 'the value of a flag is no command')
  t.deepEqual(await completed('job', 'ls', '--gr'), ['--grep'], 'an alias has the same flags')
  t.deepEqual((await completedJobs('job', 'show', 'j-')).toSorted(), [JOB, ACTIVE])
  t.deepEqual(await completedJobs('job', 'stop', ''), [ACTIVE], 'only jobs that can be stopped')
  t.deepEqual((await completedJobs('job', 'copy', 'j-')).toSorted(), [`${JOB}:`, `${ACTIVE}:`])
  t.deepEqual(await completed('job', 'cp', bin.slice(0, -1)), [], 'files are completed by the shell')
  t.deepEqual(await completed('run', '--env-file', 's'), [])
  t.deepEqual(await completed('run', '--egress', ''), ['none', 'internet'], 'only these are accepted')
  t.deepEqual(await completed('serve', '--egress', 'i'), ['internet'])
  t.deepEqual(await completed('run', '--', 'python', '--n'), [])
  t.regex((await run('completion', 'tcsh')).stderr, /no completion for 'tcsh'.*\n.*swarm completion bash/)
})
