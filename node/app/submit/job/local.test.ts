import { hash } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { asCaller, requestEnv } from '../../../core/caller-env.ts'
import type { FieldFlags } from '../../../jobs/fields/parts.ts'
import { requirements } from '../../../jobs/fields/kinds.ts'
import { declaredRay, withRayVersion } from '../../../lease/environment/packages/ray/declared-ray.ts'
import {
  optionalRequirementsIn,
  withOptionalRequirements
} from '../../../lease/environment/packages/optional-requirements.ts'
import { linesIn, projectFolder, writeFiles } from '../../../lease/environment/project/_project.ts'
import {
  type Installed,
  indexFiles,
  metadataOf,
  venvFiles
} from '../../../lease/environment/project/local/_environment.ts'
import { missingEnvironment } from '../shell/environment.ts'
import { readExtras } from './extras.ts'
import { packageLines, type ProjectFields, withProject } from './packages.ts'

const LOCAL = { requirements: 'local' }
const MAC = 'cp312-cp312-macosx_11_0_arm64'
const LINUX = 'cp312-cp312-manylinux_2_28_x86_64'

const wheelOf = ({ name, version, tag = 'py3-none-any' }: Installed) => `${name}-${version}-${tag}.whl`

/** A project `p` with a `.venv`, and a mirror that has the wheels of that environment. */
function desk(t: ExecutionContext, installed: Installed[], files: Record<string, string> = {}, wheels?: string[]) {
  const root = projectFolder(t, {
    ...venvFiles('p/.venv', installed),
    ...indexFiles('mirror', ['pip-1-py3-none-any.whl', ...(wheels ?? installed.map(wheelOf))]),
    'p/main.py': '',
    ...files
  })
  const base = { HOME: root, PIP_CONFIG_FILE: '/dev/null', PIP_INDEX_URL: `file://${root}/mirror` }
  const describe = async (flags: FieldFlags = {}, more: NodeJS.ProcessEnv = {}, command = ['python', 'main.py']) => {
    const { job, project } = await withProject<ProjectFields>(
      { command, ...readExtras(flags) },
      join(root, 'p'),
      false,
      {
        ...base,
        ...more
      }
    )
    const lines = linesIn(project)
    return {
      job,
      lines,
      pins: lines.map((line) => line.replace(/ --hash.*/, '')).sort(),
      terms: optionalRequirementsIn(withOptionalRequirements('', project.packages?.text ?? '')),
      said: packageLines(project).join('\n')
    }
  }
  const offer = async (command = ['python', 'main.py'], fields: FieldFlags = {}) => {
    const dir = join(root, 'p')
    return (await missingEnvironment({ dir, root: dir, fields, command, env: base }))[0]?.label
  }
  return { root, base, describe, offer }
}

const SCIENCE: Installed[] = [
  { name: 'imaging', version: '1.0', files: ['PIL/__init__.py'], needs: ['codec>=1', 'plots ; extra == "show"'] },
  { name: 'codec', version: '1.5' },
  { name: 'tables', version: '2.0', needs: ['arrow ; extra == "Par_quet"', 'a ; extra == "x"', 'lint ; extra == "x"'] },
  { name: 'arrow', version: '3.0' },
  { name: 'lint', version: '4.0', files: ['_lint.py', '../../../bin/lint'] }
]

test('a project that declares nothing gets what its program imports, by the metadata, and the local Python', async (t) => {
  const { describe } = desk(t, SCIENCE, { 'p/main.py': 'import os, PIL.Image, tables' })
  const { job, pins, lines, said } = await describe()
  t.deepEqual(pins, ['arrow==3.0', 'codec==1.5', 'imaging==1.0', 'tables==2.0'])
  t.true(lines.includes(`codec==1.5 --hash=sha256:${hash('sha256', 'codec-1.5-py3-none-any.whl')}`))
  t.like(job, { packages: { python: '3.12', isOptional: true } })
  t.is(said, 'using 4 packages from .venv; --ignore-local skips them')
  t.deepEqual((await describe({}, {}, ['lint', '.'])).pins, ['lint==4.0'])
  const declaring = await describe({ with: ['imaging', 'tables'] })
  t.deepEqual([declaring.pins, declaring.terms?.preferred?.['imaging']], [['imaging', 'tables'], '1.0'])
  t.deepEqual((await describe({ with: ['lint'] })).pins, [...pins, 'lint'].sort())
  const lacking = desk(t, SCIENCE, { 'p/main.py': 'import tqdm, codec' })
  t.deepEqual((await lacking.describe({ with: ['tqdm'] })).pins, ['codec==1.5', 'tqdm'])
  for (const off of [{ ignoreLocal: true }, { requirements: 'none' }])
    t.like(await describe(off), { pins: [], said: '', job: { packages: { python: undefined } } })
  t.is((await describe({}, {}, ['nvidia-smi'])).job.packages, undefined)
})

test('an environment in which the program cannot run has no say, and one in which it can gives its Python', async (t) => {
  for (const program of ['import numpy', 'import imp'])
    t.like(await desk(t, SCIENCE, { 'p/main.py': program }).describe(), { job: { packages: undefined }, said: '' })
  const guarded = { 'p/main.py': 'import six\ntry: import cupy\nexcept ImportError: pass' }
  t.deepEqual((await desk(t, [{ name: 'six', version: '1.15.0' }], guarded).describe()).pins, ['six==1.15.0'])
  const { job, said } = await desk(t, SCIENCE, { 'p/main.py': 'import os' }).describe()
  t.like(job, { packages: { python: '3.12' } })
  t.regex(said, /^using Python 3\.12, as in \.venv/)
})

test("versions are found among an index's old ones, and behind the suffixes of conda's builds", async (t) => {
  const installed = [
    { name: 'pytz', version: '2025.2' },
    { name: 'tools', version: '75.6.0.post20241124', installer: 'conda' },
    { name: 'torch', version: '2.5.1.post108', installer: 'conda' }
  ]
  const wheels = ['pytz-2004d.tar.gz', 'pytz-2025.2-py3-none-any.whl', 'tools-75.6.0-py3-none-any.whl']
  const { pins } = await desk(t, installed, {}, wheels).describe(LOCAL)
  t.deepEqual(pins, ['pytz==2025.2', 'tools==75.6.0', 'torch==2.5.1'])
})

test('a release is looked up once, so a laptop needs no index for the next job', async (t) => {
  const { root, describe } = desk(t, SCIENCE, { 'p/main.py': 'import PIL' })
  const { lines } = await describe()
  rmSync(join(root, 'mirror'), { recursive: true })
  t.deepEqual((await describe()).lines, lines)
})

test('the default takes only wheels of an index, or nothing, and says why', async (t) => {
  const kit = { name: 'kit', version: '1.0' }
  const cases: Array<[Partial<Installed>, wheels: string[], why: string]> = [
    [{ directUrl: { url: 'file:///code/kit', dir_info: { editable: true } } }, [wheelOf(kit)], 'not installed from a'],
    [{}, ['kit-1.0.tar.gz'], 'its version 1.0 has no wheel'],
    [{}, ['kit-1.0rc1-py3-none-any.whl', 'kit-1.0.post1-py3-none-any.whl'], 'do not have the version 1.0']
  ]
  for (const [more, wheels, why] of cases) {
    const installed = [
      { ...kit, ...more },
      { name: 'top', version: '1', needs: ['kit'] }
    ]
    const { describe } = desk(t, installed, { 'p/main.py': 'import top' }, [...wheels, 'top-1-py3-none-any.whl'])
    const { job, said } = await describe()
    t.is(job.packages, undefined, why)
    t.regex(said, new RegExp(`^left out the packages of \\.venv: the program needs kit, and .*${why}`))
  }
})

test('no public namesake replaces a package of a private index, wherever that is configured', async (t) => {
  const kit = { name: 'kit', version: '1.0' }
  const files = { 'p/main.py': 'import kit', ...indexFiles('lab', [wheelOf(kit)]) }
  const uvToml = '[[index]]\nurl = "../lab"\n'
  const places: Array<(lab: string) => [Record<string, string>, NodeJS.ProcessEnv]> = [
    (lab) => [{}, { PIP_EXTRA_INDEX_URL: lab }],
    (lab) => [{}, { UV_INDEX: `lab=${lab}` }],
    (lab) => [{ 'p/.venv/pip.conf': `[global]\r\nextra_index_url =\r\n  ${lab}\r\n` }, { PIP_CONFIG_FILE: undefined }],
    (lab) => [{ '.config/uv/uv.toml': uvToml.replace('../lab', lab) }, {}],
    (lab) => [{ 'p/uv.toml': uvToml.replace('../lab', lab) }, {}]
  ]
  const lab = `file://${projectFolder(t, files)}/lab`
  for (const place of places) {
    const [settings, env] = place(lab)
    const { terms, said } = await desk(t, [kit], { ...files, ...settings }).describe({}, env)
    t.like(terms, { supplied: [{ name: 'kit', kind: 'choice' }] })
    t.regex(said, /^sending kit from this machine/m)
  }
  const listing = desk(t, [kit], { ...files, 'p/requirements.txt': `--extra-index-url ${lab}\nkit` })
  t.like((await listing.describe(LOCAL)).terms, { supplied: [{ name: 'kit' }] })
  // As for pip, an extra index does not hide the other versions of its packages.
  const newer = desk(t, [{ ...kit, version: '2.0' }], files)
  t.deepEqual((await newer.describe({}, { PIP_EXTRA_INDEX_URL: lab })).pins, ['kit==2.0'])
})

test('a namesake of the same version is told apart by its metadata', async (t) => {
  const kit = { name: 'kit', version: '1.0', tag: LINUX }
  for (const [listed, pins] of [
    [kit, ['kit==1.0']],
    [{ ...kit, needs: ['other'] }, []]
  ] as const) {
    const page = indexFiles('mirror', [`kit-1.0-${LINUX}.manylinux2014_x86_64.whl`, 'kit-1.0.tar.gz'], {
      kit: metadataOf(listed as Installed)
    })
    t.deepEqual((await desk(t, [kit], { 'p/main.py': 'import kit', ...page }).describe()).pins, [...pins])
  }
})

test("a Mac's environment works on Linux, and torch gets the provider's build", async (t) => {
  const installed: Installed[] = [
    {
      name: 'kernel',
      version: '1',
      needs: ['appnope ; platform_system == "Darwin"', 'epoll ; sys_platform == "linux"']
    },
    { name: 'appnope', version: '1', needs: ['bridge'] },
    { name: 'bridge', version: '1', tag: MAC },
    { name: 'mpi', version: '1', tag: MAC },
    { name: 'metal', version: '1', tag: MAC },
    { name: 'objc', version: '1', needs: ['metal'] },
    { name: 'fast', version: '1', tag: MAC },
    { name: 'torch', version: '2.9.0+cu126', needs: ['nvidia-cublas-cu12==12.6'] },
    { name: 'nvidia_cublas_cu12', version: '12.6' }
  ]
  const wheels = [...installed.map(wheelOf), `fast-1-${LINUX}.whl`, 'bridge-1.tar.gz', 'mpi-1.tar.gz']
  const { describe } = desk(t, installed, { 'p/main.py': 'import kernel, fast, torch, metal' }, wheels)
  for (const [flags, leftOut, built] of [
    [LOCAL, 'appnope, bridge, metal and objc', ['mpi==1']],
    [{}, 'metal', []]
  ] as const) {
    const { pins, lines, terms, said } = await describe(flags)
    t.deepEqual(pins, ['fast==1', 'kernel==1', ...built, 'torch==2.9.0'])
    t.true(lines.includes(`fast==1 --hash=sha256:${hash('sha256', `fast-1-${LINUX}.whl`)}`))
    t.like(terms, { overrides: undefined, isExact: undefined })
    t.true(said.includes(`left out ${leftOut}: not for Linux`), said)
  }
})

test('--requirements local replaces the files of the project, and sends editable installs', async (t) => {
  const code = projectFolder(t, { 'setup.py': '' })
  const kit = { name: 'kit', version: '1', directUrl: { url: `file://${code}`, dir_info: { editable: true } } }
  const files = {
    'p/requirements.txt': 'other',
    'p/.python-version': '3.13',
    'p/environment.yml': 'dependencies: [jq]'
  }
  const { job, pins, terms, said } = await desk(t, [...SCIENCE, kit], files).describe(LOCAL)
  t.deepEqual(pins, ['arrow==3.0', 'codec==1.5', 'imaging==1.0', 'lint==4.0', 'tables==2.0'])
  t.like(terms, { supplied: [{ name: 'kit', kind: 'sent' }] })
  t.like(job, { packages: { python: '3.12', conda: undefined, isOptional: undefined } })
  t.regex(said, /^not from an index: kit$/m)
})

test('conflicts that pip has left behind, and dependencies left out with --no-deps, stay as they are', async (t) => {
  const installed = [
    { name: 'old', version: '1', needs: ['arrays (<2)', 'gui'] },
    { name: 'arrays', version: '2.1' }
  ]
  const { terms } = await desk(t, installed).describe(LOCAL)
  t.deepEqual(terms?.overrides, ['arrays==2.1', 'gui ; sys_platform == "never"'])
})

test('ranges prefer the local versions and Python, and a lock does not', async (t) => {
  const files = { 'p/requirements.txt': 'imaging>=0.5', 'p/main.py': 'import PIL' }
  const { describe } = desk(t, SCIENCE, files)
  const { job, pins, terms, said } = await describe()
  t.deepEqual([pins, terms?.preferred], [['imaging>=0.5'], { codec: '1.5', imaging: '1.0' }])
  t.like(job, { packages: { python: '3.12' } })
  t.regex(said, /^preferring the versions in \.venv .*--ignore-local/m)
  t.is((await describe({ ignoreLocal: true })).terms?.preferred, undefined)
  const newer = await desk(t, SCIENCE, { ...files, 'p/.python-version': '3.13' }).describe()
  t.like(newer, { job: { packages: { python: '3.13' } }, terms: { preferred: undefined } })
  const pylock = 'lock-version = "1.0"\n[[packages]]\nname = "imaging"\nversion = "0.9"\n'
  const unrelated = { 'p/requirements.txt': 'imaging\nboards', 'p/main.py': 'import boards' }
  for (const others of [{ 'p/pylock.toml': pylock, 'p/main.py': 'import PIL' }, unrelated])
    t.like(await desk(t, SCIENCE, others).describe(), { terms: { preferred: undefined } })
})

test('a project with ranges also gets the local packages that its program imports without declaring them', async (t) => {
  const files = { 'p/requirements.txt': 'imaging>=0.5', 'p/main.py': 'import PIL, codec, tables, numpy' }
  const installed = [...SCIENCE, { name: 'numpy', version: '1.26.4' }]
  const { pins, said } = await desk(t, installed, files).describe()
  t.deepEqual(pins, ['arrow==3.0', 'imaging>=0.5', 'numpy==1.26.4', 'tables==2.0'])
  t.regex(said, /^using 4 packages from requirements\.txt and \.venv;/)
  t.regex(said, /^adding what the program imports and the project lacks: numpy and tables$/m)
  const outdated = await desk(t, installed, { ...files, 'p/requirements.txt': 'imaging>=2' }).describe()
  t.like(outdated, { pins: ['imaging>=2'], job: { packages: { python: undefined } } })
  t.regex(outdated.said, /does not have the imaging that the project declares/)
  const raised = await desk(t, installed, files).describe({ with: ['numpy==2.1'] })
  t.deepEqual(raised.pins, ['arrow==3.0', 'imaging>=0.5', 'numpy==2.1', 'tables==2.0'])
  const lacking = await desk(t, installed, files, []).describe()
  t.deepEqual(lacking.pins, ['imaging>=0.5'])
  t.regex(lacking.said, /^left out the undeclared packages of \.venv: the program needs numpy/m)
})

test('nothing is added that a declared package may bring in another version or build', async (t) => {
  const main = { 'p/main.py': 'import PIL, tables' }
  const setup = { ...main, 'p/setup.py': 'from setuptools import setup\nsetup(name=NAME, install_requires=NEEDS)' }
  for (const files of [setup, { ...main, 'p/requirements.txt': 'imaging-nightly' }])
    t.notRegex((await desk(t, SCIENCE, files).describe()).pins.join(), /==/)
  const { root, describe } = desk(t, SCIENCE, setup)
  const project = { name: 'study', version: '1', needs: ['tables'], directUrl: { url: `file://${root}/p` } }
  writeFiles(root, venvFiles('p/.venv', [project]))
  t.deepEqual((await describe()).pins, ['codec==1.5', 'imaging==1.0'])
})

test('an environment with a very old Python gives no versions', async (t) => {
  const { root, describe } = desk(t, [], { ...venvFiles('old', SCIENCE, '3.6'), 'p/main.py': 'import PIL' })
  for (const flags of [{}, { with: ['imaging'] }]) {
    const { pins, terms, said } = await describe(flags, { VIRTUAL_ENV: join(root, 'old') })
    t.deepEqual([pins, terms?.preferred], [flags.with ?? [], undefined])
    t.regex(said, /^left out Python 3\.6 of the environment old: .*--image/m)
  }
})

test('a stale environment neither stops a submission nor holds back what the project requires', async (t) => {
  const stale = { ...venvFiles('p/.venv', SCIENCE, '3.12'), 'p/main.py': 'import PIL' }
  for (const pins of [['imaging>=2'], ['boards>=3', 'imaging'], ['boards==3.1', 'imaging']]) {
    const { describe } = desk(t, [], { ...stale, 'p/requirements.txt': pins.join('\n') })
    t.like(await describe(), { pins, job: { packages: { python: undefined } } })
  }
  const withOldPin = desk(t, [], { ...stale, 'p/requirements.txt': 'imaging==1.0\nboards>=3' })
  t.like(await withOldPin.describe(), { job: { packages: { python: '3.12' } } })
  for (const url of ['file:///gone/kit', 'file://server/share/kit']) {
    const installed = [...SCIENCE, { name: 'kit', version: '1', directUrl: { url } }]
    const { root, describe } = desk(t, installed, { 'p/requirements.txt': 'kit', 'p/main.py': 'import kit' })
    t.deepEqual((await describe()).pins, ['kit'])
    rmSync(join(root, 'p/.venv/lib'), { recursive: true })
    t.deepEqual((await describe()).pins, ['kit'])
  }
})

test('--ray replaces the local Ray, and one without token authentication gets advice', async (t) => {
  const withRay = async (version: string) =>
    await desk(t, [{ name: 'ray', version }], { 'p/main.py': 'import ray' }).describe()
  const text = withRayVersion((await withRay('2.54.0')).job.packages?.text ?? '', '2.56.1')
  const { required = [], optional = [] } = declaredRay(text, false) ?? {}
  t.deepEqual(
    [...required, ...optional].map((line) => line.text),
    ['ray==2.56.1']
  )
  t.regex((await withRay('2.9.3')).said, /has Ray 2\.9\.3, .*--ray none/)
})

test('local code is not sent unasked, and the plan says so', async (t) => {
  const kit = { name: 'kit', version: '1.0' }
  const files = { 'p/main.py': 'import kit', [`dist/${wheelOf(kit)}`]: '' }
  const linked = desk(t, [kit], files)
  const { job, said } = await linked.describe({}, { PIP_FIND_LINKS: join(linked.root, 'dist') })
  t.is(job.packages, undefined)
  t.regex(said, /the program needs kit, and it comes from a directory of this machine/)
  const editable = { ...kit, directUrl: { url: 'file:///code/kit' } }
  const declared = await desk(t, [editable], { ...files, 'p/requirements.txt': 'kit' }).describe()
  t.regex(declared.said, /^left out your own kit: .*--requirements local/m)
})

test("the active environment comes before the project's, except for conda's base and that of the node", async (t) => {
  const at = (version: string, installer = 'pip'): Installed[] => [{ name: 'kit', version, installer }]
  const built = { directUrl: { url: 'file:///home/conda/feedstock_root/work', dir_info: {} } }
  const { 'conda/pyvenv.cfg': _, ...conda } = venvFiles('conda', [{ ...at('3', 'conda')[0]!, ...built }], '3.13')
  const files = { ...venvFiles('venv', at('2')), ...conda, 'conda/conda-meta/python-3.13.1-h1_0.json': '' }
  const wheels = ['1', '2', '3'].map((version) => wheelOf({ name: 'kit', version }))
  const { root, describe } = desk(t, at('1'), { ...files, 'p/main.py': 'import kit' }, wheels)
  const VIRTUAL_ENV = join(root, 'venv')
  const CONDA_PREFIX = join(root, 'conda')
  const cases: Array<[NodeJS.ProcessEnv, string]> = [
    [{ VIRTUAL_ENV, CONDA_PREFIX }, 'kit==2'],
    [{ CONDA_PREFIX, CONDA_DEFAULT_ENV: 'study' }, 'kit==3'],
    [{ CONDA_PREFIX, CONDA_DEFAULT_ENV: 'base' }, 'kit==1'],
    [{ VIRTUAL_ENV: join(root, 'deleted') }, 'kit==1'],
    [requestEnv({ VIRTUAL_ENV }), 'kit==1'],
    [asCaller(`VIRTUAL_ENV=${CONDA_PREFIX}`, () => requestEnv({ VIRTUAL_ENV })), 'kit==3']
  ]
  for (const [env, pin] of cases) t.deepEqual((await describe({}, env)).pins, [pin], JSON.stringify(env))
})

test('a file named local keeps its meaning, but not a directory, and wrong uses are refused', async (t) => {
  const root = projectFolder(t, { 'file/local': 'tqdm', 'kaldi/local/run.sh': '' })
  t.is(requirements.flagOf?.('local', join(root, 'file')), join(root, 'file/local'))
  t.is(requirements.flagOf?.('local', join(root, 'kaldi')), 'local')
  const job = { command: ['python'], ...readExtras(LOCAL) }
  await t.throwsAsync(withProject(job, root, false, {}), { message: /no virtualenv or conda environment is active/ })
  t.throws(() => readExtras({ requirements: ['local', 'more.txt'] }), { message: /cannot be combined with a file/ })
  t.throws(() => readExtras({ ...LOCAL, ignoreLocal: true }), { message: /cannot be combined/ })
})

const KIT: Installed = { name: 'kit', version: '2.0' }
const OWN_KIT = { ...KIT, directUrl: { url: 'file:///code/kit' } }
const lockOf = (version: string) => `lock-version = "1.0"\n[[packages]]\nname = "kit"\nversion = "${version}"\n`

test('the environment is offered if the job would get something else, and the summary says so without it', async (t) => {
  const unused = /^\.venv was not used for kit /
  const guarded = 'import kit, near\ntry:\n  import apex\nexcept ImportError: pass'
  const cases: Array<[Installed[], Record<string, string>, offer?: string | undefined, summary?: RegExp]> = [
    [[KIT], {}],
    [[KIT, { name: 'ruff', version: '1' }], { 'p/requirements.txt': 'kit>=1' }],
    [[KIT], { 'p/pylock.toml': lockOf('2.0') }],
    [[KIT], { 'p/pylock.toml': lockOf('1.0') }, '1 package, instead of pylock.toml', unused],
    [[KIT], { 'p/environment.yml': 'dependencies: [kit=1]' }, '1 package, instead of environment.yml', unused],
    [[KIT], { 'p/requirements.txt': 'kit==1.0' }, '1 package', unused],
    [[KIT, { name: 'plugin', version: '1' }], {}, '2 packages'],
    [[OWN_KIT], { 'p/requirements.txt': 'kit' }, '1 package', /^the published kit instead of your own build/],
    [[OWN_KIT], { 'p/main.py': guarded, 'p/lib/near.py': '' }, '1 package', unused],
    [[OWN_KIT], { 'p/main.py': 'import kit, absent' }, undefined, unused],
    [[OWN_KIT], { 'p/main.py': 'import os' }]
  ]
  for (const [installed, files, label, summary = /^$/] of cases) {
    const { offer, describe } = desk(t, installed, { 'p/main.py': 'import kit', ...files })
    t.is(await offer(), label && `your environment (${label})`, JSON.stringify(files))
    t.regex((await describe()).job.local?.changes?.join() ?? '', summary)
    t.is((await describe({ ignoreLocal: true })).job.local, undefined)
  }
})

test('flags and runners that choose the packages get no offer', async (t) => {
  const { offer } = desk(t, [OWN_KIT], { 'p/main.py': 'import kit' })
  for (const fields of [LOCAL, { ignoreLocal: true }, { image: 'a' }, { python: '3.13' }])
    t.is(await offer(undefined, fields), undefined)
  for (const command of [['uv', 'run', 'main.py'], ['cd . && poetry run python main.py'], ['nvidia-smi']])
    t.is(await offer(command), undefined)
  for (const command of [['make'], ['python main.py | tee log'], ['.venv/bin/python', 'main.py']])
    t.truthy(await offer(command, { with: ['tqdm'] }))
})

test('a script gets the virtualenv that it names, unless it creates one', async (t) => {
  const older = { ...KIT, version: '1.0' }
  const files = {
    ...venvFiles('envs/old', [older]),
    'p/main.py': 'import kit',
    'p/job.slurm': 'source "$HOME/envs/old/bin/activate"\npython main.py',
    'p/fresh.sh': 'python -m venv .venv\n.venv/bin/python main.py',
    'p/Makefile': 'VENV = .venv\nall:\n\t$(VENV)/bin/python main.py'
  }
  const { root, describe } = desk(t, [KIT], files, [KIT, older].map(wheelOf))
  t.deepEqual((await describe(LOCAL, { VIRTUAL_ENV: join(root, 'envs/old') }, ['make'])).pins, ['kit==1.0'])
  const cases: Array<[line: string, FieldFlags, pin: string, path?: string]> = [
    ['.venv/bin/python main.py', {}, 'kit==2.0', '.venv'],
    ['python3 -m _swarm_slurm sbatch ./job.slurm', {}, 'kit==1.0', '~/envs/old'],
    ['make', LOCAL, 'kit==2.0', '.venv'],
    ['bash fresh.sh', LOCAL, 'kit==2.0']
  ]
  for (const [line, flags, pin, path] of cases) {
    const { job, pins } = await describe(flags, {}, line.split(' '))
    t.deepEqual([pins, job.local?.aliases?.path], [[pin], path], line)
  }
})

test("a GPU job keeps torch's CUDA build", async (t) => {
  const { root, base } = desk(t, [{ name: 'torch', version: '2.9.0+cu126' }])
  const job = { command: ['make'], needs: { gpus: { count: 1 } }, ...readExtras(LOCAL) }
  const { project } = await withProject(job, join(root, 'p'), false, base)
  t.regex(project.packages?.text ?? '', /^torch==2\.9\.0\+cu126\n--extra-index-url \S+\/whl\/cu126$/m)
})

for (const version of ['2.6.0+cu124', '2.9.0+cu128', '2.13.0+cu130'])
  test(`torch ${version} needs no other index, since PyPI has that build`, async (t) => {
    const { root, base } = desk(t, [{ name: 'torch', version }])
    const job = { command: ['make'], needs: { gpus: { count: 1 } }, ...readExtras(LOCAL) }
    const { project } = await withProject(job, join(root, 'p'), false, base)
    t.regex(project.packages?.text ?? '', /^torch==[\d.]+$/m)
    t.notRegex(project.packages?.text ?? '', /index-url/)
  })

test("conda's packages are matched to their wheels, or named", async (t) => {
  const names = ['opencv_python', 'opencv_python_headless', 'faiss', 'solver']
  const installed = names.map((name) => ({ name, version: '4.1.0', installer: 'conda', files: [] }))
  const files = {
    'p/main.py': 'import cv2, bare',
    'p/.venv/conda-meta/history': '',
    'p/.venv/lib/python3.12/site-packages/cv2.abi3.so': '',
    'p/.venv/lib/python3.12/site-packages/bare.so': ''
  }
  const wheels = [
    'opencv_python-4.1.0.9',
    'opencv_python_headless-4.1.0.9',
    'opencv_python_headless-4.1.0.10',
    'faiss_cpu-4.1.0'
  ]
  const { describe } = desk(
    t,
    installed,
    files,
    wheels.map((name) => `${name}-${LINUX}.whl`)
  )
  t.deepEqual((await describe()).pins, ['opencv-python-headless==4.1.0.10'])
  const { pins, said } = await describe(LOCAL)
  t.deepEqual(pins, ['faiss-cpu==4.1.0', 'opencv-python-headless==4.1.0.10'])
  t.regex(said, /^skipped, .*: bare and solver$/m)
})

test('with --repository, a package above the working directory is installed in place', async (t) => {
  const { root, base } = desk(t, [], { 'setup.py': '', 'p/main.py': 'import kit' })
  writeFiles(root, venvFiles('p/.venv', [{ ...KIT, directUrl: { url: `file://${root}` } }]))
  const job = { command: ['python', 'main.py'], ...readExtras(LOCAL), repository: { subdir: 'p' } }
  const { project } = await withProject(job, join(root, 'p'), false, base)
  const terms = optionalRequirementsIn(withOptionalRequirements('', project.packages?.text ?? ''))
  t.like(terms, { supplied: [{ kind: 'editable', path: '..' }] })
})

test('with --repository, /work in PYTHONPATH is the root', async (t) => {
  const { root, base } = desk(t, SCIENCE, { 'p/main.py': 'import shared', 'lib/shared.py': 'import codec' })
  const job = { command: ['python', 'main.py'], env: { PYTHONPATH: '/work/lib' }, repository: { subdir: 'p' } }
  const { project } = await withProject(job, join(root, 'p'), false, base)
  t.regex(project.packages?.text ?? '', /^codec==1\.5/m)
})

test("without a yes, a GPU job does not need PyTorch's index", async (t) => {
  const { root, base, offer } = desk(t, [{ name: 'torch', version: '2.9.0+cu126' }], { 'p/main.py': 'import torch' })
  const job = { command: ['python', 'main.py'], needs: { gpus: { count: 1 } } }
  t.deepEqual(linesIn((await withProject(job, join(root, 'p'), false, base)).project), ['torch==2.9.0'])
  t.truthy(await offer(job.command, { gpus: '1' }))
})

test("torch's CPU build is offered, and a job on one provider then prefers its index", async (t) => {
  const { root, base, describe, offer } = desk(t, [{ name: 'torch', version: '2.9.0+cpu' }], {
    'p/main.py': 'import torch'
  })
  t.truthy(await offer())
  t.regex((await describe()).said, /for a CPU build, add --requirements local/)
  const { lines, terms, said } = await describe(LOCAL)
  t.deepEqual(lines, ['torch==2.9.0'])
  t.is(terms?.explicit?.length, 1)
  t.notRegex(said, /CUDA/)
  const job = { command: ['make'], needs: { nodes: 2 }, ...readExtras(LOCAL) }
  t.notRegex((await withProject(job, join(root, 'p'), false, base)).project.packages?.text ?? '', /explicit/)
})

test("with --repository, /work in a script's path is the root", async (t) => {
  const root = projectFolder(t, { 'p/main.py': '# /// script\n# dependencies = ["codec"]\n# ///\nimport codec' })
  const job = { command: ['python', '/work/p/main.py'], repository: { subdir: 'p' } }
  t.deepEqual(linesIn((await withProject(job, join(root, 'p'), false, {})).project), ['codec'])
})

test("an extra index's copy of a public wheel is not sent, but its own build is", async (t) => {
  const installed = { ...KIT, tag: MAC }
  const linux = wheelOf({ ...KIT, tag: LINUX })
  for (const held of [linux, linux.replace('2_28', '2_17')]) {
    const { root, describe } = desk(t, [installed], indexFiles('lab', [held]), [wheelOf(installed), linux])
    const { said } = await describe(LOCAL, { PIP_EXTRA_INDEX_URL: `file://${root}/lab` })
    t.is(said.includes('sending kit'), held !== linux, said)
  }
})

test("the fallback with PyPI's torch is the same list without PyTorch's index, unless --with names a build", async (t) => {
  const builds = ['torch', 'torchaudio'].map((name) => ({ name, version: '2.9.0+cu126' }))
  const described = async (installed: Installed[], flags: FieldFlags = {}) => {
    const { root, base } = desk(t, [...installed, { name: 'rich', version: '1.0' }])
    const job = { command: ['make'], needs: { gpus: { count: 1 } }, ...readExtras({ ...LOCAL, ...flags }) }
    return (await withProject<ProjectFields>(job, join(root, 'p'), false, base)).job
  }
  const plain = await described(builds.map(({ name }) => ({ name, version: '2.9.0' })))
  t.is(plain.local?.withPypiTorch, undefined)
  t.is((await described(builds)).local?.withPypiTorch, plain.packages?.text)
  t.is((await described(builds, { with: ['torch==2.9.0+cu126'] })).local?.withPypiTorch, undefined)
})
