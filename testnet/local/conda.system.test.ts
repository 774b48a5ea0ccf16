/** `environment.yml` and `pixi.lock` are installed with the real rattler, from channels that the test makes. */
import { type ChildProcess, execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { findEnvironment } from '../../node/lease/environment/environment.ts'
import { RATTLER } from '../../node/lease/environment/standalone.ts'
import { makeChannel, pythonPackages } from './_conda.ts'
import { startServers } from './_servers.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { makeIndex } from './_wheels.ts'

const PORT = '8096'
const folder = mkdtempSync(join(tmpdir(), 'swarm-conda-'))
let stage: Stage
let servers: ChildProcess[] = []

const tool = (version: string) => ({
  name: 'tool',
  version,
  files: {
    'bin/tool': `#!/bin/sh\necho v${version} $(cat /placeholder/linked-by) $TOOL_HOME`,
    'bin/.tool-post-link.sh': 'test "$(id -u)" != 0 && echo job > "$PREFIX/linked-by"',
    'etc/conda/activate.d/tool.sh': 'export TOOL_HOME=$CONDA_PREFIX/tool'
  }
})

const SLOW = Array.from({ length: 300 }, (_, at) => ({
  name: `slow-${at}`,
  version: '1',
  files: { [`parts/${at}`]: 'x' }
}))

test.before(async () => {
  if (NEEDS.includes(':')) return
  const { python, pythonMinor } = (await findEnvironment())!
  const wheels = join(folder, 'wheels')
  const index = makeIndex(wheels, [
    { name: 'tiny', version: '1.0', text: 'value = 7\n' },
    { name: 'tiny', version: '0.9', text: 'value = 6\n' }
  ])
  execFileSync(python, ['-m', 'pip', 'download', '--no-deps', '-d', wheels, RATTLER.split(' ')[0]!], { stdio: 'pipe' })
  const broken = { name: 'broken', version: '1', files: { 'bin/.broken-post-link.sh': 'exit 3' } }
  const large = { name: 'large', version: '1', depends: SLOW.map(({ name }) => name), files: {} }
  for (const mirror of ['0', '1']) {
    makeChannel(join(folder, mirror), [...pythonPackages(pythonMinor), tool('0'), tool('1'), broken, large, ...SLOW])
    // Each mirror lists another version, so members that solved for themselves would differ.
    const file = join(folder, mirror, process.arch === 'arm64' ? 'linux-aarch64' : 'linux-64', 'repodata.json')
    const listed = JSON.parse(readFileSync(file, 'utf8'), (key, value) =>
      key.startsWith(`tool-${mirror}`) ? undefined : value
    )
    writeFileSync(file, JSON.stringify(listed))
  }
  const env = (number: number): Record<string, string> => ({
    ...index,
    SWARM_ENVIRONMENTS_DIR: join(folder, 'environments'),
    SWARM_CONDA_MIRROR: `http://127.0.0.1:${PORT}/${number % 2}`
  })
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 43, env })
  servers = await startServers(stage.testnet, '_folder-main.ts', PORT, folder)
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  for (const server of servers) server.kill()
  await (stage as Stage | undefined)?.down()
  rmSync(folder, { recursive: true, force: true })
})

async function run(environment: string, program: string, ...flags: string[]) {
  const args = stage.program(program, flags, { ray: true })
  writeFileSync(join(args[args.indexOf('--working-dir') + 1]!, 'environment.yml'), environment)
  return await stage.swarm(stage.requester, ...args)
}

const EVERYWHERE = `import os, subprocess, sys, ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy
def seen():
    import swarm, tiny
    return "seen", subprocess.getoutput("tool"), sys.prefix, tiny.value, os.environ["A"], os.environ["B"]
print(*seen())
ray.init()
for node in ray.nodes():
    where = NodeAffinitySchedulingStrategy(node["NodeID"], soft=False)
    print(*ray.get(ray.remote(seen).options(scheduling_strategy=where).remote()))
`

it(`${NEEDS} the program and Ray's workers on both members have the same activated environment`, async (t) => {
  const environment = 'dependencies: [python, tool, {pip: [tiny]}]\nvariables: {A: 1.10, B: file}'
  const { code, stdout, stderr } = await run(environment, EVERYWHERE, '--nodes', '2', '-e', 'B=flag')
  t.is(code, 0, stderr)
  const version = /seen (v\d)/.exec(stdout)?.[1]
  t.deepEqual(stdout.match(/seen .*/g), Array(3).fill(`seen ${version} job /ray/conda/tool /ray/conda 7 1.10 flag`))
  t.regex(stderr, /packages +packages of conda-forge instead of defaults/)
})

it(`${NEEDS} with --no-strict, a file without a solution gets its wheels, and the summary says so`, async (t) => {
  const { code, stdout, stderr } = await run(
    'dependencies: [tiny]',
    'import tiny; print("value", tiny.value)',
    '--no-strict',
    '--nodes',
    '2',
    '--ray',
    'none'
  )
  t.is(code, 0, stderr)
  t.regex(stdout, /value 7/)
  t.regex(stderr, /uses wheels instead of conda-forge.*No candidates were found for tiny/)
  t.regex(stderr, /packages +wheels instead of the conda environment/)
})

it(`${NEEDS} 300 packages install over a slow link at the first attempt`, async (t) => {
  const program = 'import os; print("parts", len(os.listdir(os.environ["CONDA_PREFIX"] + "/parts")))'
  const { stdout, stderr } = await run('dependencies: [python, large]', program, '--ray', 'none')
  t.regex(stdout, /parts 300/, stderr)
  t.notRegex(stderr, /attempt 1 failed/)
})

it(`${NEEDS} a link script that fails ends the job`, async (t) => {
  const { code, stderr } = await run('dependencies: [broken]', '', '--ray', 'none')
  t.not(code, 0)
  t.regex(stderr, /the post-link script of broken exited with 3/)
})

it(`${NEEDS} scripts can activate the job's environment, and end if they ask for another`, async (t) => {
  const own = [
    'source activate demo',
    'conda activate demo',
    'eval "$(conda shell.bash hook)" && conda activate demo',
    '. "$(conda info --base)/etc/profile.d/conda.sh" && conda deactivate && mamba activate $CONDA_PREFIX',
    'conda run -n demo tool >&2'
  ]
  const others = ['source activate other', 'conda activate other', 'conda run -n other tool', 'conda install tool']
  const scripts = [...own.map((line) => `${line} && which python`), ...others.map((line) => `${line}; which python`)]
  const program = `import subprocess
for script in ${JSON.stringify(scripts)}:
    done = subprocess.run(["bash", "-uc", script], stdout=subprocess.PIPE, text=True)
    print("seen", done.returncode, *done.stdout.split())`
  const { stdout, stderr } = await run('name: demo\ndependencies: [python, tool]', program, '--ray', 'none')
  const expected = [...own.map(() => 'seen 0 /ray/conda/bin/python'), ...others.map(() => 'seen 1')]
  t.deepEqual(stdout.match(/seen .*/g), expected, stderr)
  t.regex(stdout + stderr, /the job has no environment 'other'/)
})

it(`${NEEDS} --json names a fallback to wheels that precedes the submission`, async (t) => {
  const { stdout } = await run('dependencies: ["bioconda::samtools"]', '', '--ray', 'none', '--no-strict', '--json')
  t.regex(stdout, /wheels instead of the conda environment/)
})

it(`${NEEDS} both members install pixi.lock as written, and the summary says that it is out of date`, async (t) => {
  const subdir = process.arch === 'arm64' ? 'linux-aarch64' : 'linux-64'
  const sha256 = createHash('sha256')
    .update(readFileSync(join(folder, 'wheels/tiny-0.9-py3-none-any.whl')))
    .digest('hex')
  const pypi = `https://files.example/packages/00/00/${'0'.repeat(60)}/tiny-0.9-py3-none-any.whl`
  const conda = [`python-${(await findEnvironment())!.pythonMinor}.0`, 'tool-0'].map((name) => ({
    conda: `https://conda.example/conda-forge/${subdir}/${name}-0.tar.bz2`
  }))
  const lock = {
    version: 6,
    environments: { default: { channels: [], packages: { [subdir]: [...conda, { pypi }] } } },
    packages: [...conda, { pypi, name: 'tiny', version: '0.9', sha256 }]
  }
  const manifest = `dependencies = { python = "*", tool = "*" }
pypi-dependencies = { tiny = ">=1" }
activation = { scripts = ["on.sh"], env = { A = "$PIXI_PROJECT_ROOT/$C", B = "file" } }`
  const program = 'import os, tiny; os.system(f"echo seen {tiny.value} $(tool) $A $B")'
  const args = stage.program(program, ['--nodes', '2', '--per-node', '--ray', 'none', '-e', 'B=flag'], { ray: true })
  const dir = args[args.indexOf('--working-dir') + 1]!
  const files = { 'pixi.lock': JSON.stringify(lock), 'pixi.toml': manifest, 'on.sh': 'export C=script' }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text)
  const { stdout, stderr } = await stage.swarm(stage.requester, ...args)
  t.deepEqual(stdout.match(/seen .*/g), Array(2).fill(`seen 6 v0 job /ray/conda/tool ${dir}/script flag`), stderr)
  t.regex(stderr, /packages +those of pixi.lock, which is out of date \(it lacks tiny>=1\)/)
})
