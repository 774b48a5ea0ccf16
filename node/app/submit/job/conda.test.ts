import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { findConda } from './conda.ts'
import { readExtras } from './extras.ts'
import { withProject } from './packages.ts'

function folder(t: ExecutionContext, text: string, files: Record<string, string> = {}): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-conda-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  for (const [name, content] of Object.entries({ 'environment.yml': text, ...files })) {
    mkdirSync(dirname(join(dir, name)), { recursive: true })
    writeFileSync(join(dir, name), content)
  }
  return dir
}

async function find(t: ExecutionContext, text: string, files: Record<string, string> = {}, isNamed = false) {
  const dir = folder(t, text, files)
  return await findConda(
    { command: ['python', 'main.py'], ...(isNamed ? { requirements: join(dir, 'environment.yml') } : {}) },
    dir
  )
}

test('specs stay as they are written, and public channels that are replaced are named', async (t) => {
  const text =
    'channels: [pytorch, conda-forge, nodefaults]\ndependencies: ["conda-forge::ffmpeg>=6", numpy=1.26=py*]\nvariables:'
  t.like(await find(t, text, { 'main.py': 'import ray' }), {
    spec: { specs: ['ffmpeg>=6', 'numpy=1.26=py*'], usesRay: true, isRequired: false },
    differences: ['providers use conda-forge instead of pytorch']
  })
})

test('conda-forge never stands in for a private channel, or for the channel that a line names', async (t) => {
  for (const [text, channel] of [
    ['channels: ["https://ann:secret@conda.example/t/token/own"]\ndependencies: [tool]', 'https://conda.example/own'],
    ['dependencies: ["bioconda::samtools"]', 'bioconda'],
    ['dependencies: ["samtools[channel=bioconda]"]', 'bioconda']
  ] as const) {
    const why = `it needs the channel ${channel}, and providers have only conda-forge`
    t.deepEqual(await find(t, text), {
      from: 'environment.yml',
      differences: [`not installed from conda-forge, because ${why}`]
    })
    await t.throwsAsync(find(t, text, {}, true), { message: new RegExp(why) })
  }
})

test('requirements.txt comes first, unless the conda file includes it or is named', async (t) => {
  const files = { 'requirements.txt': 'tqdm>=4' }
  t.is((await find(t, 'dependencies: [jq]', files))?.spec, undefined)
  t.like(await find(t, 'dependencies: [jq]', files, true), { spec: { specs: ['jq'], isRequired: true } })
  t.like(await find(t, 'dependencies:\n- pip:\n  - -r requirements.txt', files), {
    spec: { specs: ['pip'], pip: ['tqdm>=4'] }
  })
})

test('a local package keeps its extras', async (t) => {
  const files = { 'setup.py': 'setup(name="own", extras_require={})', 'tool-1-py3-none-any.whl': '' }
  const text = 'dependencies:\n- pip:\n  - -e .[dev,plots]\n  - ./tool-1-py3-none-any.whl[fast]'
  t.like(await find(t, text, files, true), { spec: { pip: ['-e "./[dev,plots]"', './tool-1-py3-none-any.whl[fast]'] } })
})

test('pip gets the markers, subdirectories and options of the pip section', async (t) => {
  const files = { 'pyproject.toml': '[tool.ruff]', 'setup.py': '', 'repo/lib/setup.py': '' }
  for (const [written, expected = written] of [
    [['numpy==1.21; python_version < "3.10"', 'numpy>=2; python_version >= "3.10"']],
    [['./repo/lib[fast] ; python_version < "3.9"']],
    [['./repo/lib ; platform_machine == "aarch64"']],
    [['h5py', '--no-binary h5py']],
    [['lib @ file:repo#subdirectory=lib'], ['-e "./repo/lib"']],
    [['-e .'], ['-e "./"']]
  ]) {
    const found = await find(t, JSON.stringify({ dependencies: [{ pip: written }] }), files, true)
    t.deepEqual(found?.spec?.pip, expected)
  }
})

test("the provider's index does not replace a private one for the dependencies of a local package", async (t) => {
  const text = 'dependencies:\n- pip:\n  - --extra-index-url https://index.example/simple\n  - ./lib'
  await t.throwsAsync(find(t, text, { 'lib/setup.py': '' }, true), { message: /it uses another index/ })
})

test('selectors choose the packages for Linux, also among the wheels', async (t) => {
  const text = 'dependencies:\n- sel(linux): python=3.12\n- sel(unix): tqdm\n- sel(win): pywin32\n- sel(osx): appnope'
  const dir = folder(t, text, { 'main.py': 'import tqdm' })
  const { job } = await withProject({ command: ['python', 'main.py'], ...readExtras({}) }, dir)
  t.like(job.packages, { python: '3.12', conda: { specs: ['python=3.12', 'tqdm'] } })
  t.regex(job.packages?.text ?? '', /tqdm/)
  t.notRegex(JSON.stringify(job), /pywin32|appnope/)
})

test('conda run selects the conda file of that name over requirements.txt', async (t) => {
  const dir = folder(t, 'name: demo\ndependencies: [jq]', { 'requirements.txt': 'tqdm' })
  const packages = async (line: string) =>
    (await withProject({ command: ['jq'], ...readExtras({}, undefined, line.split(' ')) }, dir)).job.packages
  for (const line of ['conda run --live-stream -n demo jq', 'mamba run jq -n 1'])
    t.like(await packages(line), { conda: { name: 'demo' }, lostConda: undefined })
  t.like(await packages('jq'), { conda: undefined, lostConda: true })
  await t.throwsAsync(packages('conda run -n other jq'), { message: /'other', but environment.yml describes 'demo'/ })
})

const PYTHON = { conda: 'https://conda.example/conda-forge/linux-64/python-3.12.1-0.conda' }

function pixiFiles(packages: object[] = [PYTHON], platform = 'linux-64'): Record<string, string> {
  const lock = { version: 6, environments: { default: { packages: { [platform]: packages } } }, packages }
  return { 'pixi.toml': '', 'pixi.lock': JSON.stringify(lock) }
}

test('pixi run selects pixi.lock over other files, and a lock that is not used is named', async (t) => {
  const dir = folder(t, 'dependencies: [jq]', pixiFiles())
  const run = async (tool?: string, at = dir) => {
    const packages = { text: '', sets: { extras: [], groups: [] }, runner: tool && { tool, switches: [] } }
    return await findConda({ command: ['jq'], packages }, at)
  }
  t.regex(String((await run())?.differences), /comes before pixi.lock/)
  writeFileSync(join(dir, 'uv.lock'), '')
  t.like(await run('pixi'), { spec: { lock: { path: 'pixi.lock', python: '3.12' } } })
  rmSync(join(dir, 'environment.yml'))
  t.regex(String((await run())?.differences), /uv.lock comes first/)
  t.is(await run('uv'), undefined)
  t.regex(String((await run('pixi', join(dir, 'below')))?.differences), /outside the working directory/)
  rmSync(join(dir, 'pixi.lock'))
  t.regex(String((await run('pixi'))?.differences), /run `pixi lock`/)
})

test('a pixi.lock that cannot be installed as written is refused with the cause', async (t) => {
  for (const [files, message] of [
    [pixiFiles([PYTHON], 'osx-arm64'), /no packages for Linux/],
    [
      pixiFiles([{ conda: 'https://conda.example/t/secret/bio/noarch/a-1-0.conda' }]),
      /channel https:..conda.example.bio,/
    ],
    [pixiFiles([{ conda: './lib' }]), /only pixi can build/],
    [pixiFiles([{ pypi: 'git+https://git.example/a', name: 'a' }]), /a comes from git/],
    [pixiFiles([{ pypi: '../a', name: 'a' }]), /a is in ..\/a, which is not uploaded/],
    [{ ...pixiFiles(), '.gitignore': '*.lock' }, /pixi.lock is not uploaded/],
    [pixiFiles(), /Python 3.12, and --python asks for 3.11/]
  ] as const) {
    const dir = folder(t, '', files)
    const job = { command: ['jq'], requirements: join(dir, 'pixi.lock'), needs: { python: '3.11' } }
    await t.throwsAsync(findConda(job, dir), { message })
  }
})
