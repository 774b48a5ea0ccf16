/** Converts task files, and runs the printed job files with one local process for each node. */
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { hasSlurmSignal, withSlurm } from '../../../../protocol/fit/features.ts'
import { CODE_FOLDER } from '../../../core/installation.ts'
import { installsInProgram } from '../../../lease/sandbox/index-variables.ts'
import { rankVariables } from '../../../lease/work/rank-variables.ts'
import { fillCommand } from '../../../workloads/maps/inputs/placeholders.ts'
import { readStepsFile } from '../pipeline/steps-file.ts'
import { readFileFields } from '../earlier-variables.ts'
import { mountWarnings } from '../job/outdated-mounts.ts'
import { readJobFile } from '../job-file.ts'
import { type RunFlags, readSubmission } from '../job/submission.ts'
import type { Conversion } from './conversion.ts'
import { convert, jobFileOf } from './convert.ts'
import { notConvertible, type Tool, taskOf, toolOf } from './detect.ts'
import { limitMinutes, warningSignal } from './sbatch.ts'

function converted(t: ExecutionContext, text: string, flags: RunFlags = {}, args: string[] = []): Conversion {
  const folder = mkdtempSync(join(tmpdir(), 'task-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const isScript = text.startsWith('#SBATCH')
  const file = join(folder, isScript ? 'job.sh' : 'task.yaml')
  writeFileSync(file, isScript ? `#!/bin/bash -l\n${text}\n` : text)
  const all = isScript ? { workingDir: folder, ...flags } : flags
  return convert(toolOf(file) as Tool, file, { flags: all, args, variables: {}, own: {} })
}

function printed(task: Conversion): string {
  writeFileSync(`${task.file}.yaml`, String(jobFileOf(task)))
  return `${task.file}.yaml`
}

let networks = 0

async function run(task: Conversion, job: { command: string[]; env: object } = readJobFile(printed(task), {})) {
  const network = `127.${1 + (process.pid % 250)}.${++networks}`
  const addresses = Array.from({ length: task.nodes }, (_, rank) => `${network}.${rank + 1}`)
  const [shell = '', ...args] = job.command
  return await Promise.all(
    addresses.map(async (_, rank) => {
      const cwd = `${task.file}.${task.job.shared === 'none' ? rank : 'shared'}`
      mkdirSync(cwd, { recursive: true })
      writeFileSync(join(cwd, 'job.sh'), readFileSync(task.file))
      const ranks = rankVariables({ rank, addresses, gpus: 2, env: {} })
      const env = { ...ranks, ...job.env, HOME: cwd, PYTHONPATH: join(CODE_FOLDER, 'node/python') }
      return await execa(shell, args, { cwd, env, stdin: 'ignore', reject: false, timeout: 120_000 })
    })
  )
}

test('SkyPilot: each node runs the script to its end, without launcher defaults', async (t) => {
  const script = 'false; echo $SKYPILOT_NODE_RANK $(echo "$SKYPILOT_NODE_IPS" | wc -l) $V $PET_NNODES; exit 3'
  const task = converted(t, `envs: {V: 3.10}\nrun: ${script}`, { nodes: '2' })
  t.like(await run(task), [{ stdout: '0 2 3.10', exitCode: 3 }, { stdout: '1 2 3.10' }])
  t.like(task.job, { workingDir: 'none', shared: 'none' })
  t.deepEqual(readFileFields(task.file, {}, {}).env, { V: '3.10' })
})

test('dstack: commands share a shell, take arguments, and stop at a failure', async (t) => {
  const commands = ['A=1', 'true &', `printf '%s,' $A $B $DSTACK_GPUS_NUM \${{ run.args }}`, '(exit 4)', 'echo no']
  const task = converted(t, `type: task\nnodes: 2\nenv: [B=x=y]\ncommands: ${JSON.stringify(commands)}`, {}, ['a $b'])
  t.like(await run(task), [{ stdout: '1,x=y,4,a $b,', exitCode: 4 }, { exitCode: 4 }])
})

test('a mount is a writable copy that keeps its programs, and never uploads ignored files unasked', async (t) => {
  const folder = join(converted(t, 'run: x').file, '..')
  for (const [name, mode] of [
    ['local', 0o755],
    ['tools', 0o444]
  ] as const) {
    mkdirSync(join(folder, name))
    writeFileSync(join(folder, name, 'a b'), 'echo ran', { mode })
  }
  const text = `envs: {SWARM_DATA: ${folder}}\nfile_mounts: {~/x/tools: $SWARM_DATA/local}\nrun: ~/x/tools/'a b'`
  t.like(await run(converted(t, text)), [{ stdout: 'ran' }])
  const inWorkdir = converted(t, text.replace('{~/x', '{x'))
  t.regex(String(inWorkdir.job.command), /cp -R \S+ ~\/sky_workdir\/x\/tools /)
  writeFileSync(join(folder, 'local/.gitignore'), '.env')
  t.regex(converted(t, text).refusals.join(), /\.gitignore excludes/)
})

test('a mount may be empty, and names its passwords and how it differs from the local files', async (t) => {
  const folder = `${converted(t, 'run: x').file}.m`
  const mounted = (target: string): Conversion => converted(t, `run: cd ${target}\nfile_mounts: {${target}: ${folder}}`)
  mkdirSync(folder)
  t.deepEqual(mounted('~/m').job.data, {})
  t.like(await run(mounted('~/m')), [{ exitCode: 0 }])
  mkdirSync(join(folder, 'a/b'), { recursive: true })
  t.like(await run(converted(t, `run: cd ~/m/a/b\nfile_mounts: {~/m: ${folder}}`)), [{ exitCode: 0 }])
  writeFileSync(join(folder, 'x.sh'), 'echo https://ann:s3cret@example.org', { mode: 0o755 })
  t.deepEqual(mounted('~/m').warnings, [])
  t.regex(mounted('/data/m').warnings.join(), /extra file \.complete;/)
  writeFileSync(join(folder, '.swarmignore'), '!x.sh\n*.csv')
  symlinkSync('x.sh', join(folder, 'link'))
  mkdirSync(join(folder, '.empty'))
  t.regex(mounted('~/m').warnings.join(), /^\.swarmignore excludes nothing/)
  symlinkSync(join(folder, 'x.sh'), join(folder, 'absolute'))
  t.regex(mounted('~/m').warnings.join(), /copies of their targets: absolute,/)
  for (let count = 0; count < 300; count++) symlinkSync('x.sh', join(folder, String(count).padEnd(100, '-')))
  t.regex(mounted('~/m').warnings.join(), /symlinks become copies of their targets, because there are too many/)
})

test('a converted task is refused once a link in its mount has another target', (t) => {
  const folder = `${converted(t, 'run: x').file}.m`
  mkdirSync(folder)
  writeFileSync(join(folder, 'v1'), '')
  symlinkSync('v1', join(folder, 'latest'))
  const { flags, command } = readJobFile(printed(converted(t, `run: x\nfile_mounts: {~/m: ${folder}}`)), {})
  writeFileSync(join(folder, 'v2'), '')
  const warnings = () => mountWarnings(readSubmission(flags, command, {}, false))
  t.deepEqual(warnings(), [])
  mkdirSync(join(folder, 'logs'))
  t.regex(warnings().join(), /the empty directories or executables in the mount .* have changed/)
  rmSync(join(folder, 'latest'))
  symlinkSync('v2', join(folder, 'latest'))
  t.throws(warnings, { message: /the symlinks in the mount .* have changed since its task was converted/ })
})

test('a mount is not copied through a link that is already at its target', async (t) => {
  const top = `${converted(t, 'run: x').file}.m`
  const source = join(top, 'data', 'weights')
  const target = join(top, 'weights')
  for (const folder of [source, target]) mkdirSync(folder, { recursive: true })
  // As a dataset has it: a copy in the place of the link.
  writeFileSync(join(source, 'last'), 'c100')
  writeFileSync(join(target, 'c900'), 'c900')
  symlinkSync('c900', join(target, 'last'))
  const task = converted(
    t,
    `envs: {SWARM_DATA: ${top}/data}\nfile_mounts: {${target}: ${source}}\nrun: cat ${target}/c900`
  )
  t.like(await run(task), [{ stdout: 'c900' }])
})

test('the three tools request the same resources in their own words', (t) => {
  for (const [text, ignored] of [
    ['num_nodes: 2\nresources: {cloud: aws, cpus: 8+, memory: 16+, accelerators: {A100-80GB: 2}}\nrun: x', 'cloud'],
    ['type: task\nnodes: 2\nresources: {disk: 9GB, cpu: 8.., memory: 16GB, gpu: A100:2:80GB}\ncommands: [x]', 'disk'],
    ['#SBATCH -N2 -n 4 -c 4 -p gpu # -N3\n#SBATCH --mem-per-cpu 2G --gres=gpu:A100_80gb:2\nx\n#SBATCH -N5', 'partition']
  ] as const)
    t.like(converted(t, text), { job: { nodes: 2, cpus: 8, memory: '16GiB', gpus: 'A100:80GB:2' }, ignored: [ignored] })
  t.deepEqual(['90', '1:01', '2:00:00', '1-2', '1-0:30'].map(limitMinutes), [90, 2, 120, 1560, 1470])
})

test('what would change the result is refused, unless a flag replaces it', (t) => {
  const cases: Array<[string, RegExp, RunFlags?]> = [
    ['run: x\nfile_mounts: {~/in: "s3://b"}', /:2: file_mounts.*--data in=/, { data: ['in=.'] }],
    ['run: x\nresources: {accelerators: tpu-v2-8}', /only GPUs/, { gpus: '0' }],
    ['run: x\nnum_node: 2', /:2: num_node: not supported/],
    ['run: x\n---\nrun: y', /several tasks/],
    ['type: task\ncommands: [x]\nvolumes: [a:/b]', /:3: volumes/],
    ['type: task\ncommands: [x]\nnodes: 2\nstop_criteria: master-done', /stop_criteria/, { nodes: '1' }],
    ['#SBATCH -d afterok:1', /:2: --dependency/, { after: ['prepare'] }],
    ['#SBATCH -d afternotok:1', /only wait until all others have succeeded/],
    ['#SBATCH --mem=0', /--memory/, { memory: '1GB' }],
    ['#SBATCH --array=1-5%1', /in parallel/],
    ['#SBATCH --array=5-1', /indexes like/],
    ['#SBATCH --gpus=4 --gpus-per-task=1', /--ntasks/],
    ['#SBATCH --signal=USR3', /:2: --signal/],
    ['#SBATCH --signal=USR1 -a 1-2', /no time limit/, { maxTime: '1h' }],
    ['type: task\ncommands: [x]\nrepos: [.:code]', /change the commands.*code\/FILE becomes FILE/],
    ['#SBATCH hetjob', /hetjob/]
  ]
  for (const [text, reason, flags] of cases) {
    t.regex(converted(t, text).refusals.join(), reason)
    if (flags !== undefined) t.deepEqual(converted(t, text, flags).refusals, [])
  }
})

test('Slurm: --after replaces every dependency that a success meets, and warns if it differs', (t) => {
  const withAfter = (dependency: string) => converted(t, `#SBATCH -d ${dependency}`, { after: ['prepare'] })
  for (const dependency of ['afterany:1', 'singleton', 'afterok:1,singleton', 'afterok:1?afterok:2']) {
    t.regex(converted(t, `#SBATCH -d ${dependency}`).refusals.join(), /with --after/)
    t.deepEqual(withAfter(dependency).refusals, [])
    t.regex(withAfter(dependency).warnings.join(), /only if all the named jobs succeed/)
  }
  t.deepEqual(withAfter('afterok:1').warnings, [])
  t.is(withAfter('afterany:1,afternotok:2').refusals.length, 1)
})

test('a converted file keeps --only and --forget, and is a job file', (t) => {
  const file = printed(converted(t, 'run: x\nenvs: {A: a}', { only: 'mine', forget: true, env: ['A=b'] }))
  t.like(readJobFile(file, {}), { flags: { only: 'mine', forget: true, workingDir: 'none' }, env: { A: 'b' } })
  t.is(toolOf(file), undefined)
})

test('Slurm: the script runs once, and srun carries variables and exit codes between nodes', async (t) => {
  const script = `#SBATCH -N2 -n3 --gpus-per-task=1
module load python; echo in > input; export X=x
srun bash -c 'echo $SLURMD_NODENAME $SLURM_LOCALID $CUDA_VISIBLE_DEVICES $X $(<input) > part$SLURM_PROCID; exit $SLURM_PROCID'
echo $? $SLURM_TASKS_PER_NODE; cat part*; rm part*
echo piped | srun -l -n1 -w $(scontrol show hostnames | tail -1) sh -c 'cat; ls'
exit 7`
  const stdout = '2 2,1\nrank0 0 0 x in\nrank0 1 1 x in\nrank1 0 0 x in\n0: piped\n0: input\n0: job.sh'
  t.like(await run(converted(t, script)), [
    { stdout, exitCode: 7 },
    { stdout: '', exitCode: 0 }
  ])
})

test('Slurm: a step takes the node that is free, and -K ends the other tasks', async (t) => {
  const script = `#SBATCH -N2
mkfifo started; srun -n1 sh -c 'echo > started; sleep 200' &
read < started; srun -n1 printenv SLURMD_NODENAME
srun --overlap -K sh -c '[ $SLURM_PROCID = 1 ] && sleep 200'`
  t.like(await run(converted(t, script)), [{ stdout: 'rank1', exitCode: 143 }, { exitCode: 0 }])
})

for (const [line, reason] of [
  ['srun --multi-prog x', /--multi-prog/],
  ['echo import mpi4py > m.py; srun python3 m.py', /mpirun/],
  ['srun --gpus=2 --gpus-per-task=1 true', /needs --ntasks/],
  ['mamba run python a.py', /environment.yml/],
  ['sbatch job.sh', /cannot submit/]
] as const)
  test(`Slurm: the job fails although the script continues after ${line}`, async (t) => {
    const [first] = await run(converted(t, `#SBATCH -N2\n${line}\ntrue`))
    t.is(first?.exitCode, 1)
    t.regex(first?.stderr ?? '', reason)
  })

test('the package index stays open for the commands of task files, and for no other', (t) => {
  for (const text of ['run: pip install a', 'type: task\ncommands: [pip install a]', '#SBATCH -N1\npip install a'])
    t.true(installsInProgram(readJobFile(printed(converted(t, text)), {})), text)
  t.false(installsInProgram({ command: ['bash', '-c', 'pip install a'] }))
})

test('Slurm: an array is a map whose pieces write their own logs', async (t) => {
  const task = converted(t, '#SBATCH -a 1-7:3 -o logs/%3a.txt\necho $SLURM_ARRAY_TASK_ID $SLURM_ARRAY_TASK_COUNT {}')
  const [step] = readStepsFile(printed(task), {}, {}).steps
  t.deepEqual(withSlurm({}, step?.job.command ?? []), { features: ['slurm'] })
  t.deepEqual(step?.map?.inputs, ['1..1', '4..4', '7..7'])
  await run(task, { command: fillCommand(step?.job.command ?? [], '4', false), env: {} })
  t.is(readFileSync(`${task.file}.shared/logs/004.txt`, 'utf8'), '4 3 {}\n')
})

test("Slurm: an array's workers may run as long as one task, and at least a day", (t) => {
  const hours = ['1:00:00', '3-00'].map((time) => {
    const [step] = readStepsFile(printed(converted(t, `#SBATCH -a 1-2 -t ${time}\ntrue`)), {}, {}).steps
    const { termMs = 0, durationMs = 0 } = step?.job.needs ?? {}
    return { term: termMs / 3_600_000, duration: durationMs / 3_600_000 }
  })
  t.deepEqual(hours, [
    { term: 24, duration: 1 },
    { term: 72, duration: 0 }
  ])
})

test('SkyPilot: unquoted booleans are spelled as in Python', (t) => {
  const { job } = converted(t, 'run: x\nenvs: {A: true, B: "true", C: no, D: none}')
  t.deepEqual(job.env, { A: 'True', B: 'true', C: 'False', D: 'none' })
})

test('JAX finds its place in a task, which has no launcher defaults', async (t) => {
  const program = 'from _swarm_ray.jax_cluster import _place; print(*_place()[1][:2])'
  const task = converted(t, `num_nodes: 2\nrun: python3 -c '${program}'`)
  t.like(await run(task), [{ stdout: '0 2' }, { stdout: '1 2' }])
})

test('Slurm: the path of an executable script is a program, unless it follows sbatch', (t) => {
  const { file } = converted(t, '#SBATCH -N2')
  t.is(taskOf([file], false)?.tool, 'Slurm')
  chmodSync(file, 0o755)
  t.is(taskOf([file], false), undefined)
  t.is(taskOf([file], false, true)?.tool, 'Slurm')
  t.deepEqual(taskOf(['sbatch', file, 'a'], true), { tool: 'Slurm', args: [file, 'a'] })
})

test('a job has no volume that its mounts would write to, and keeps the others', (t) => {
  const folder = join(converted(t, 'run: x').file, '..')
  mkdirSync(join(folder, '.cache'))
  writeFileSync(join(folder, '.cache/a'), '')
  const sky = (target: string): string => `run: x\nfile_mounts: {"${target}": ${folder}}`
  const dstack = (target: string): string => `type: task\ncommands: [x]\nfiles: ["${folder}:${target}"]`
  const cases: Array<[text: string, before: string[], after: string[]]> = [
    [sky('~/.cache/a'), [], ['none']],
    [`${sky('~/.cache/a')}\nsetup: x`, ['v:~/v'], ['v:~/v', 'none']],
    [sky('~/.cache/a'), ['v:~/.cache'], ['none']],
    [sky('~'), ['v:~/v'], ['v:~/v', 'none']],
    [sky('~/.cached'), [], []],
    [sky('v/a'), ['v:./v', 'w:~/v'], ['w:~/v']],
    [`${sky('/tmp/h/.cache/a')}\nenvs: {HOME: /tmp/h}`, [], ['none']],
    [`${dstack('/opt/app/.cache/a')}\nimage: x`, [], ['none']],
    [`${dstack('~/v/a')}\nimage: x`, ['v:/root/v'], []],
    [`${dstack('a')}\nworking_dir: v`, ['v:./v'], []]
  ]
  for (const [text, volume, after] of cases) {
    const task = converted(t, text, { volume })
    t.deepEqual(readJobFile(printed(task), {}).flags.volume ?? [], after, text)
    t.is(task.warnings.length, String(volume) === String(after) ? 0 : 1, text)
  }
})

test('--convert says what is wrong with a file that is no task', (t) => {
  const { file } = converted(t, 'run: x')
  t.regex(notConvertible(`${file}.absent`).message, /does not exist/)
  for (const [text, reason] of [
    ['\n', /is empty/],
    ['command: x', /already a Swarm job file/],
    ['name: x', /neither/]
  ] as const) {
    writeFileSync(file, text)
    t.regex(notConvertible(file).message, reason)
  }
})

test('Slurm: --signal takes names and numbers, and needs a provider that sends it', (t) => {
  const read = ['USR1', 'B:sigterm@5', 'R:12@0', 'RB:XCPU'].map(warningSignal)
  t.deepEqual(read, ['10@60', 'B:15@5', '12@0', 'B:24@60'])
  for (const text of ['', '0', '65', 'X:INT', 'INT@1m', 'INT@65536']) t.is(warningSignal(text), undefined)
  const { command } = readJobFile(printed(converted(t, '#SBATCH -o log --signal=B:USR1')), {})
  t.deepEqual(withSlurm({}, command), { features: ['slurm'] })
  t.true(hasSlurmSignal(command))
  t.false(hasSlurmSignal(readJobFile(printed(converted(t, '#SBATCH -o log')), {}).command ?? []))
})

for (const [mode, stepOption, log, stepLog] of [
  ['append', '', 'run\nrun\n', 'step\nstep\n'],
  ['append', '--open-mode=truncate', 'run\nrun\n', 'step\n'],
  ['truncate', '--open-mode=append', 'run\n', 'step\nstep\n']
])
  test(`Slurm: the logs of two runs follow --open-mode=${mode}, and srun ${stepOption}`, async (t) => {
    const task = converted(t, `#SBATCH -o log --open-mode=${mode}\necho run; srun ${stepOption} -o step echo step`)
    for (const _ of ['once', 'again']) t.like(await run(task), [{ exitCode: 0 }])
    const read = (name: string): string => readFileSync(join(`${task.file}.shared`, name), 'utf8')
    t.deepEqual(['log', 'step'].map(read), [log, stepLog])
  })

/** Prints 143 if the signal has spared its child. */
const SAVING = `sh -c 'trap : USR1; sleep 200 & wait; kill $!; wait $!; echo $?'`

for (const [whom, signal, script, stdout] of [
  ['the tasks on all nodes', 'USR1', `srun ${SAVING}; echo done`, '143\n143\ndone'],
  [
    'only the script, and srun forwards it to its own step',
    'B:USR1',
    `trap 'echo script; kill -USR1 $!' USR1
srun --overlap sleep 200 & other=$!
srun --overlap ${SAVING} & wait; wait $!; kill -USR2 $other; wait $other; echo $?`,
    'script\n143\n143\n140'
  ]
] as const)
  test(`Slurm: --signal=${signal} reaches ${whom}`, async (t) => {
    const task = converted(t, `#SBATCH -N2 --signal=${signal}@600\n${script}`)
    const env = { SLURM_JOB_END_TIME: String(Math.floor(Date.now() / 1000) + 620) }
    t.like(await run(task, { ...readJobFile(printed(task), {}), env }), [{ stdout, exitCode: 0 }])
  })

test('a task with a price cap spends no money, because the cap is not converted', (t) => {
  for (const text of ['type: task\ncommands: [x]\nmax_price: 0.5', 'run: x\nresources: {max_hourly_cost: 0.5}'])
    t.is(converted(t, text).job.maxPrice, 0)
})
