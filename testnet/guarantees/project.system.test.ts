/** Steps with `swarm run --` in front leave the project as the local commands do. `TEST_ROWS` selects sandboxes. */
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { readTree, type Tree, writeTree } from '../../node/app/apply/_machine.ts'
import { inTerminal } from '../../node/app/terminal/_terminal.ts'
import { run } from '../rootless/command.ts'
import { SANDBOXES } from './_columns.ts'
import { Network, type Placement, providersOf } from './_network.ts'
import { canRun, NEEDS, test } from './_test.ts'

const TIMEOUT_MS = 600_000
const ROWS = SANDBOXES.filter((sandbox) => sandbox !== 'image')
  .filter((sandbox) => new RegExp(process.env['TEST_ROWS'] ?? '').test(sandbox))
  .map((sandbox): Placement => ({ workload: 'job', sandbox }))
const FULL: Placement = { workload: 'job', sandbox: 'full' }
/** The training resumes from any checkpoint, and keeps only its last one. */
const PROJECT: Tree = {
  '.gitignore': 'runs/\n*.log\n',
  'train.sh': `step=$(($(cat runs/latest/step 2>/dev/null || echo 0) + 1))
mkdir -p runs/$step && echo $step > runs/$step/step && cp train.sh runs/$step/
ln -sfn $step runs/latest && rm -rf runs/$((step - 1))
echo "step $step $1" >> train.log`,
  'evaluate.sh': 'echo "scored $(cat runs/latest/step 2>/dev/null)" > score.txt'
}

let network: Network

if (canRun) {
  ava.before(async (t) => {
    t.timeout(TIMEOUT_MS)
    network = new Network({ isManaged: true })
    await network.up([...ROWS, FULL])
  })
  ava.after.always(async () => await network.down())
}

function makeProject(name: string, row = FULL) {
  const folder = network.folderOf(name)
  writeTree(folder, PROJECT)
  const git = (...args: string[]) => execFileSync('git', ['-C', folder, ...args])
  git('init', '-q')
  const swarm = async (...args: string[]) =>
    await run(network.requester.command(['env', '-C', folder, 'swarm', ...args]))
  const flags = [
    `--only=${providersOf(row).join()}`,
    '--cpus=0.1',
    '--memory=300MiB',
    '--wait=5m',
    '--timeout=start=200s'
  ]
  const submit = async (command: string, ...more: string[]) => await swarm('run', ...flags, ...more, '--', command)
  const inShell = async (line: string) =>
    await run(network.requester.command(['env', '-C', folder, 'sh', '-c', line, 'sh', ...flags]))
  return {
    folder,
    flags,
    git,
    swarm,
    submit,
    inShell,
    read: (file: string) => readFileSync(join(folder, file), 'utf8')
  }
}

function filesOf(folder: string): Tree {
  return Object.fromEntries(Object.entries(readTree(folder)).filter(([path]) => !/^(\.git|swarm-results)\//.test(path)))
}

async function untilEnded(name: string, count: number): Promise<void> {
  const ended = async () => (await network.jobs(name)).filter(({ phase }) => phase === 'ended')
  await network.until(async () => (await ended()).length === count || undefined)
}

for (const row of ROWS)
  test(`${NEEDS} ${row.sandbox}: two trainings and an evaluation equal the local ones, without a question`, async (t) => {
    t.timeout(TIMEOUT_MS)
    const local = makeProject(`local-${row.sandbox}`)
    const { folder, submit } = makeProject(`steps-${row.sandbox}`, row)
    for (const command of ['sh train.sh', 'sh train.sh', 'sh evaluate.sh']) {
      execFileSync('sh', ['-c', command], { cwd: local.folder })
      const { code, stderr } = await submit(command)
      t.is(code, 0, stderr)
      t.deepEqual(filesOf(folder), filesOf(local.folder), stderr)
    }
  })

for (const row of ROWS)
  test(`${NEEDS} ${row.sandbox}: a directory with unsent files is written into, but stays whole if it is made anew`, async (t) => {
    t.timeout(TIMEOUT_MS)
    const { folder, submit } = makeProject(`remade-${row.sandbox}`, row)
    writeTree(folder, { 'out/old.log': 'unsent', 'kept/old.log': 'unsent', 'kept/deep/a': 'sent', 'kept/b': 'sent' })
    const first = await submit('echo 1 > out/a; rm kept/b; echo 1 > kept/deep/c; chmod 700 kept', '--yes')
    t.is(first.code, 0, first.stderr)
    t.is(statSync(join(folder, 'kept')).mode & 0o777, 0o700)
    const before = filesOf(folder)
    const { code, stderr } = await submit('rm -r out; mkdir out; echo 2 > out/b', '--yes')
    t.is(code, 125, stderr)
    t.regex(stderr, /directory that has other files here: .*out/)
    t.regex(stderr, /did not get out\/old\.log; move that away/)
    t.deepEqual(filesOf(folder), before)
    t.like(await submit('mv out old; mv kept/deep out', '--yes'), { code: 125 })
    t.deepEqual(readTree(join(folder, 'out')), { a: '1\n', 'old.log': 'unsent' })
  })

test(`${NEEDS} a returned file travels again, even if its name looks like a secret's`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { submit } = makeProject('token')
  const names = 'runs/page_token.txt runs/secrets/access_token runs/a/token.json'
  await submit(`mkdir -p runs/secrets runs/a; for name in ${names}; do echo 1 > $name; done`)
  t.like(await submit(`cat ${names}`), { code: 0, stdout: '1\n1\n1\n' })
})

test(`${NEEDS} a detached job is applied by waiting for it, or by the next submission`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { swarm, submit, read } = makeProject('detached')
  await submit('sh train.sh', '--detach', '--name=waited')
  t.like(await swarm('job', 'wait', 'waited'), { code: 0 })
  t.is(read('train.log'), 'step 1 \n')
  await submit('sh train.sh', '--detach', '--name=forgotten')
  await untilEnded('forgotten', 1)
  await submit('sh train.sh', '--detach', '--name=last')
  t.is(read('train.log'), 'step 1 \nstep 2 \n')
  await untilEnded('last', 1)
  const { code, stderr } = await submit('sh evaluate.sh')
  t.is(code, 0, stderr)
  t.is(read('score.txt'), 'scored 3\n')
})

/** Runs until the test lets it end, so that the jobs behind it have to wait. */
const GATE = 'until [ -e /tmp/.swarm-go ]; do sleep 0.2; done'

async function open(swarm: ReturnType<typeof makeProject>['swarm'], name: string): Promise<void> {
  await network.until(
    async () => (await swarm('job', 'exec', name, '--', 'touch', '/tmp/.swarm-go')).code === 0 || undefined
  )
}

test(`${NEEDS} a chain of jobs with --after equals the local commands, with large files and deletions`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const large = (text: string, name: string) => `mkdir -p runs/large; yes ${text} | head -c 65M > runs/large/${name}`
  const first = `sh train.sh; ${large('kept', 'kept')}; ${large('old', 'model')}; ${large('old', 'gone')}`
  const chain = [
    `sh train.sh; ${large('new', 'model')}; rm runs/large/gone`,
    'sh train.sh; cksum runs/large/* >> train.log',
    'sh evaluate.sh; ls runs >> train.log; rm -r runs/3'
  ]
  const local = makeProject('local-chain')
  execFileSync('sh', ['-c', [first, ...chain].join('\n')], { cwd: local.folder })
  const { folder, swarm, submit } = makeProject('chain')
  await submit(first)
  await submit(`${GATE}; ${chain[0]}`, '--detach', '--name=chain-0')
  for (const at of [1, 2]) await submit(chain[at] ?? '', '--detach', `--name=chain-${at}`, `--after=chain-${at - 1}`)
  await open(swarm, 'chain-0')
  for (const name of ['chain-0', 'chain-2', 'chain-1']) {
    const { code, stderr } = await swarm('job', 'wait', name)
    t.is(code, 0, stderr)
    if (name === 'chain-2') t.regex(stderr, /starting from the files of the earlier jobs: runs\/1/)
  }
  const digests = (dir: string) =>
    execFileSync('sh', ['-c', 'find runs *.* -type f | sort | xargs cksum; ls runs'], { cwd: dir })
  t.is(String(digests(folder)), String(digests(local.folder)))
})

test(`${NEEDS} a job after a sweep gets all rows, and nothing of a result that stays apart`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { swarm, submit, read } = makeProject('summary')
  await submit('echo head > rows')
  await submit(`${GATE}; echo ok >> rows`, '--detach', '--name=row-1')
  await submit('echo ok >> rows', '--detach', '--name=row-2')
  await submit('echo apart >> rows', '--detach', '--name=row-3', '--output=../apart')
  await submit('wc -l < rows >> rows', '--detach', '--name=summary', ...[1, 2, 3].map((at) => `--after=row-${at}`))
  const wider = await swarm('run', '--after=row-1', '--only=anyone', '--yes', '--', 'true')
  t.regex(wider.stderr, /cannot get the files of .* providers that could not get that job/)
  await open(swarm, 'row-1')
  const { code, stderr } = await swarm('job', 'wait', 'summary')
  t.is(code, 0, stderr)
  t.is(read('rows'), 'head\nok\nok\n3\n')
})

test(`${NEEDS} a job that is stopped by Ctrl+C or canceled leaves its checkpoint in the project`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { folder, flags, swarm, submit, read } = makeProject('stopped')
  const program = (text: string) => `trap 'echo ${text} > model; exit' TERM; while :; do echo step; sleep 1; done`
  const keys = [
    ['step\r', '\x03'],
    ['again stops the job', ''],
    ['step\r', ''],
    ['step\r', ''],
    ['step\r', '\x03']
  ] as const
  const command = [...inTerminal(keys), 'swarm', 'run', ...flags, '--yes', '--', program('first')]
  const { stdout } = await run(network.requester.command(['env', '-C', folder, ...command]))
  t.is(read('model'), 'first\n', stdout)
  await submit(program('second'), '--detach', '--name=canceled')
  await network.until(async () => (await swarm('logs', 'canceled')).stdout.includes('step') || undefined)
  t.like(await swarm('cancel', 'canceled'), { code: 0 })
  t.is(read('model'), 'second\n')
})

test(`${NEEDS} beside a busy provider, a dry run answers at once, and a job in a terminal queues`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { folder, swarm } = makeProject('busy')
  const whole = ['run', `--only=${providersOf(FULL)[0]}`, '--yes']
  await swarm(...whole, '--detach', '--wait=9m', '--name=holder', '--', GATE)
  await network.until(async () => (await network.jobs('holder'))[0]?.phase === 'running' || undefined)
  const { code, stdout } = await swarm(...whole, '--dry-run', '--wait=1h', '--', 'true')
  t.is(code, 0)
  t.regex(stdout, /would be queued for up to 1 ?h/)
  const detach = inTerminal([
    ['queued', '\x03'],
    ['again stops the job', 'd']
  ])
  const left = await run(
    network.requester.command([
      'env',
      '-C',
      folder,
      ...detach,
      'swarm',
      ...whole.slice(0, 2),
      '--name=behind',
      '--',
      'true'
    ])
  )
  t.is(left.code, 130, left.stdout)
  t.regex(left.stdout, /without the files of unfinished jobs: holder/)
  await swarm('cancel', 'holder')
  t.like(await swarm('job', 'wait', 'behind'), { code: 0 })
})

test(`${NEEDS} a script is refused while a finished job's files wait for a yes`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { swarm, submit } = makeProject('unanswered')
  await submit('echo "# tuned" >> train.sh', '--detach', '--name=tuner')
  await untilEnded('tuner', 1)
  t.regex((await submit('true')).stderr, /would start without files that tuner/)
  t.like(await swarm('job', 'apply', 'tuner', '--undo'), { code: 0 })
  t.like(await swarm('job', 'wait', 'tuner'), { code: 125 })
  t.like(await submit('true'), { code: 0 })
})

test(`${NEEDS} the jobs of a sweep start alike, the later one's files win, and nothing is stopped`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { swarm, submit, read } = makeProject('sweep')
  await submit('sleep 600', '--detach', '--name=still-running')
  await submit('sh train.sh slow', '--detach', '--name=sweep-slow')
  await untilEnded('sweep-', 1)
  t.regex((await submit('sh train.sh fast', '--detach', '--name=sweep-fast')).stderr, /without the files of sweep-slow/)
  await untilEnded('sweep-', 2)
  await swarm('cancel', 'still-running')
  t.like(await swarm('job', 'wait', 'sweep-fast'), { code: 0 })
  const next = await submit('true')
  t.is(next.code, 0)
  t.regex(next.stderr, /overlapped with this job, and also changed:.*train\.log/)
  t.is(read('train.log'), 'step 1 fast\n')
  t.like(await swarm('job', 'wait', 'sweep-slow'), { code: 125 })
  t.like(await swarm('job', 'apply', 'sweep-slow'), { code: 125 })
  t.like(await swarm('job', 'apply', 'sweep-slow', '--yes'), { code: 0 })
  t.is(read('train.log'), 'step 1 slow\n')
  t.like(await swarm('job', 'wait', 'sweep-slow'), { code: 0 })
})

test(`${NEEDS} the rows of overlapping jobs, and of the script that waits for them, all arrive`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { swarm, submit, inShell, read } = makeProject('rows')
  // Otherwise the second submission would apply the first job, if that has ended.
  await submit('sleep 600', '--detach', '--name=overlapping')
  const { code, stderr } = await inShell(`set -e; exec 7>> rows; echo first >&7
for n in 1 2; do swarm run "$@" --yes --detach --name=rows-$n -- 'echo job >> rows'; done
echo meanwhile >&7; swarm job wait rows-1 & swarm job wait rows-2; wait $!; echo last >&7`)
  await swarm('cancel', 'overlapping')
  t.is(code, 0, stderr)
  t.is(read('rows'), 'first\nmeanwhile\njob\njob\nlast\n')
})

test(`${NEEDS} a result stays apart after a checkout that changed what the job got`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { folder, git, swarm, submit } = makeProject('branch')
  const commit = () => git('-c', 'user.name=Ann', '-c', 'user.email=ann@example.org', 'commit', '-qam', 'work')
  git('add', '.')
  commit()
  await submit('sh evaluate.sh', '--detach', '--name=beside-notes')
  git('switch', '-qc', 'notes')
  t.like(await swarm('job', 'wait', 'beside-notes'), { code: 0 })
  t.true(existsSync(join(folder, 'score.txt')))
  writeTree(folder, { 'evaluate.sh': 'true' })
  commit()
  await submit('sh train.sh', '--detach', '--name=branched')
  git('switch', '-q', '-')
  const { code, stdout } = await swarm('job', 'wait', 'branched', '--json')
  t.is(code, 125)
  t.like(JSON.parse(stdout), { applied: { apart: { reason: 'branch' } } })
  t.false(existsSync(join(folder, 'runs')))
})

test(`${NEEDS} large checkpoints travel again, and stay while queued work has pinned them`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { swarm, submit, read } = makeProject('large')
  // More than an upload may have, in more directories than a job may have datasets.
  await submit('for n in $(seq 34); do mkdir part-$n; yes $n | head -c 17M > part-$n/model; done')
  const expected = execFileSync('sh', ['-c', 'cat part-*/model | cksum'], { cwd: network.folderOf('large') })
  await submit('until [ -e go ]; do sleep 0.2; done; rm go', '--detach', '--name=reader')
  const { code, stderr } = await submit('cat part-*/model | cksum > sum; echo new > part-9/model')
  t.is(read('sum'), String(expected))
  t.is(code, 125)
  t.regex(stderr, /unfinished work still reads it: part-9\/model/)
  await swarm('cancel', 'reader')
})

test(`${NEEDS} a file on stdout gets what the program printed there, and nothing else`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { inShell, read } = makeProject('redirected')
  const { code, stderr } = await inShell(`swarm run "$@" -- 'echo 1,2; echo slow >&2; printf 3,4' > scores.csv`)
  t.is(code, 0, stderr)
  t.is(read('scores.csv'), '1,2\n3,4')
  t.regex(stderr, /^slow$/m)
})

for (const row of ROWS)
  test(`${NEEDS} ${row.sandbox}: a job has the shell's seed and threads, and with its home also its login`, async (t) => {
    t.timeout(TIMEOUT_MS)
    const { inShell } = makeProject(`shell-${row.sandbox}`, row)
    const shell = 'LOGNAME=ann PYTHONHASHSEED=7 OPENBLAS_NUM_THREADS=1 MKL_NUM_THREADS=4096'
    const program = 'echo $PYTHONHASHSEED $OPENBLAS_NUM_THREADS $((MKL_NUM_THREADS <= $(nproc --all))) $USER $(whoami)'
    const { stdout, stderr } = await inShell(`${shell} swarm run "$@" -- sh -c '${program}'`)
    t.regex(stdout, row.sandbox === 'process' ? /^7 1 1 job/ : /^7 1 1 ann ann\n$/, stderr)
    t.regex(stderr, /MKL_NUM_THREADS is \d+, .* 4096/)
  })

test(`${NEEDS} a repeated job fails without the input that the earlier one had`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { inShell } = makeProject('again')
  t.like(await inShell('echo a | swarm run "$@" --name=reads -- cat'), { code: 0, stdout: 'a\n' })
  t.like(await inShell('swarm job again reads < /dev/null'), { code: 125, stdout: '' })
  t.like(await inShell('echo b | swarm job again reads'), { code: 0, stdout: 'b\n' })
})
