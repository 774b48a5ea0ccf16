/** Commands find the deputy's work without `--on`. The tables run in order, and later rows build on earlier ones. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { canRun, NEEDS, test } from '../guarantees/_test.ts'
import { DeputyLab, SMALL_JOB } from './_lab.ts'

/** `RUN` stands for a detached `swarm run` of a small job. `says` matches stdout, followed by stderr. */
type Row = [command: string, says: RegExp, code?: number]

const JOB = { cpus: 0.1, memory: '700MB', ray: 'none' }
const FILES = {
  'main.py': "import sys\nprint('I am', sys.argv[1])\nopen('answer.txt', 'w').write(sys.argv[1])\n",
  'wait.py': 'import time\ntime.sleep(600)\n',
  'read.py': "import glob, os\nprint('read', open(glob.glob(os.environ['SWARM_DATA'] + '/input/*.txt')[0]).read())\n",
  'trial.py': 'from swarm import trial\ntrial.report(1, loss=0.5)\n',
  'corpus/rows.txt': 'secret',
  'steps.yaml': `name: chain\nsteps:\n  one: ${JSON.stringify({ ...JOB, command: 'python3 main.py step' })}\n`,
  'study.yaml': JSON.stringify({
    name: 'search',
    job: { ...JOB, command: 'python3 trial.py' },
    space: { rate: { type: 'log', min: 0.1, max: 1 } },
    searcher: 'random',
    metric: 'loss',
    trials: 1
  })
}

let lab: DeputyLab

ava.before(async () => {
  if (!canRun) return
  lab = new DeputyLab()
  await lab.up()
  await lab.laptop.write(FILES)
})
ava.after.always(async () => await (lab as DeputyLab | undefined)?.down())

async function check(t: ExecutionContext, rows: readonly Row[]): Promise<void> {
  const faults: string[] = []
  for (const [command, says, expectedCode = 0] of rows) {
    const args = command
      .split(' ')
      .flatMap((word) => (word === 'RUN' ? ['run', '-dy', '--wait=5m', ...SMALL_JOB] : word))
    const { code, stdout, stderr } = await lab.laptop.swarm(...args)
    const text = stdout + stderr
    if (code !== expectedCode || !says.test(text)) faults.push(`swarm ${command} exited with ${code}:\n${text}`)
  }
  t.is(faults.join('\n'), '')
}

async function untilRunning(name: string): Promise<void> {
  await lab.until(`${name} to run`, async () => (await lab.laptop.ok('ps', '--state=running')).includes(name))
}

test(`${NEEDS} the commands for jobs find them in either place`, async (t) => {
  await check(t, [
    ['job show train', /no job 'train'/, 2],
    ['RUN --name=train --no-deputy -- python main.py early', /awake/],
    ['job wait train', /I am early[^]*added 1 file: answer\.txt/],
    ['RUN --name=train --no-in-place -- python main.py late', /close this machine/],
    ['job wait train', /I am late[^]*'train' means the job j-\w+ on host/],
    ['ps', /train +host +succeeded.*\n.*train +here +succeeded/],
    ['job list --json', /^(?![^]*-remote\/)[^]*"deputy":\{"host":"host"\}/],
    ['logs train', /I am late/],
    ['--on @here job logs train', /I am early/],
    ['job show train', /main\.py late/],
    ['job result train', /swarm-results/],
    ['job apply train --yes', /answer\.txt/]
  ])
  t.is(readFileSync(join(lab.laptop.place.project, 'answer.txt'), 'utf8'), 'late')
  await check(t, [
    ['job apply train --undo', /answer\.txt/],
    ['RUN --name=reader --after=train --data=input=job:train -- python read.py', /means the job j-\w+ on host/],
    ['job wait reader', /read late/],
    ['RUN --after=reader --no-deputy -- true', /needs reader, which your deputy on host manages/, 2],
    ['job again reader -dy --name=long --max-time=1h -- python wait.py', /close this machine/]
  ])
  await untilRunning('long')
  await check(t, [
    ['exec long -- cat wait.py', /time\.sleep/],
    ['job replace long nobody', /its providers are gpu/, 120],
    ['job extend long --max-time 30m', /limit of 1h: a limit can only be raised/, 2],
    ['job extend long --max-time 2h', /may run for 2 h/],
    ['job show long', /time limit +2 h/],
    ['job forward long 80', /works only for this machine's jobs/, 2],
    ['RUN --name=near --no-deputy -- python wait.py', /awake/],
    ['cancel near typo', /no job 'typo'/, 2],
    ['cancel near long', /on this machine:[^]*is stopped[^]*on host:[^]*is stopped/],
    ['RUN --name=long -- python wait.py', /close this machine/],
    ['cancel --all', /on host:[^]*is stopped/],
    ['ps --state=active', /no jobs/]
  ])
})

test(`${NEEDS} the commands for maps, studies and pipelines find them at the deputy`, async (t) => {
  await check(t, [
    ['map -dy --name=each --cpus=0.1 --memory=700MB 1..2 -- echo {}', /close this machine/],
    ['map watch each', /completed|2 of 2/],
    ['map list', /each +host +completed/],
    ['map show each', /completed/],
    ['ps each', /map each on host: completed/],
    ['job result each', /is a map, not a job/, 2],
    ['tune -dy study.yaml', /close this machine/],
    ['tune watch search', /0\.5/],
    ['tune list', /search +host +completed/],
    ['run -dy steps.yaml', /close this machine/],
    ['pipeline watch chain', /completed|succeeded/],
    ['pipeline list', /chain +host +completed/],
    ['pipeline remove chain', /removed/],
    ['pipeline list', /no pipelines yet/]
  ])
})

test(`${NEEDS} data where and forget include the host, and the deputy's providers`, async (t) => {
  await check(t, [
    ['data where corpus', /no dataset is named corpus/, 2],
    ['RUN --name=learn --data=corpus=corpus -- python wait.py', /close this machine/]
  ])
  await untilRunning('learn')
  await check(t, [
    ['data where corpus', /host \(host of your deputy\) .* friend .*not requested\ngpu .* friend .*not requested/],
    ['data forget corpus', /deferred: the job j-\w+ has not ended/, 125],
    ['cancel learn', /is stopped/],
    // Earlier workloads had the file in their working directory.
    ['tune remove search', /removed/],
    ['data forget corpus', /deferred: the map each needs it until you run: swarm map remove each/, 125],
    ['map remove each', /removed/],
    ['data forget corpus', /host \(host of your deputy\) .*says it deleted\ngpu .*says it deleted/],
    ['data where corpus --csv', /,host,.*,confirmed,/],
    ['data add named corpus', /named/],
    ['RUN -- true', /awake, because it has files from the named dataset named/],
    ['data add ruled corpus --only=gpu', /the rule does not apply to the work and results that your deputy/]
  ])
})

test(`${NEEDS} a frozen host delays the list by at most 3 s, and its rows show their age`, async (t) => {
  const timed = async (): Promise<{ text: string; ms: number }> => {
    const startedAt = performance.now()
    return { text: await lab.laptop.ok('ps'), ms: performance.now() - startedAt }
  }
  const usual = await timed()
  const { pid } = await lab.host.json<{ pid: number }>('status')
  process.kill(pid, 'SIGSTOP')
  const delayed = await timed().finally(() => process.kill(pid, 'SIGCONT'))
  t.regex(delayed.text, /train +host \((?:just now|.* ago)\) +succeeded/)
  t.true(delayed.ms - usual.ms < 3000, `${delayed.ms} ms instead of ${usual.ms} ms`)
})
