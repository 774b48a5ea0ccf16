import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { sourceFinder, withoutExplicit } from '../packages/own-source.ts'
import {
  indexId,
  NO_FILE,
  optionalRequirementsIn,
  withOptionalRequirements
} from '../packages/optional-requirements.ts'
import { lockedPackage } from '../packages/locked.ts'
import { linesIn, projectFolder } from './_project.ts'
import { mergeFiles } from './merged-files.ts'
import { findProject } from './packages.ts'
import { readPipLines } from './pip-lines.ts'

const LAB = 'https://lab.example/simple'
const RUN = ['python', 'a.py']
const project = (dependencies: string, more = ''): string =>
  `[project]\nname = "study"\ndependencies = [${dependencies}]\n${more}\n`
const poetry = (lab: string, more = ''): string => `[tool.poetry.dependencies]\ntqdm = "*"\nlab = ${lab}\n${more}\n`
const poetryLock = (source: string): string =>
  `[[package]]\nname = "tqdm"\nversion = "1"\n[[package]]\nname = "lab"\nversion = "1"\n[package.source]\n${source}\n`
const uvLock = (source: string): string =>
  `[[package]]\nname = "tqdm"\nversion = "1"\nsource = { registry = "https://pypi.org/simple" }
[[package]]\nname = "lab"\nversion = "1"\nsource = { ${source} }
[[package]]\nname = "study"\nsource = { virtual = "." }\ndependencies = [{ name = "lab" }, { name = "tqdm" }]`
const withTqdm = (line: string) => ({ 'requirements.txt': `tqdm\n${line}\n` })

test('a package from a folder, a URL or git that is not supplied is refused if the program imports it, and never taken from an index', async (t) => {
  const sourced = (source: string) => project('"lab", "tqdm"', `[tool.uv.sources]\nlab = { ${source} }`)
  const cases: Array<Record<string, string>> = [
    withTqdm('-e git+https://me:secret@git.example/team/lab.git@v1#egg=lab'),
    withTqdm('git+ssh://git@git.example/team/all.git#egg=lab'),
    withTqdm('lab[x] @ https://files.example/a.zip ; python_version > "3"'),
    withTqdm('https://files.example/lab-1.0.tar.gz'),
    withTqdm('./wheels/lab-1.0-py3-none-any.whl'),
    withTqdm('lab-1.0.tar.gz'),
    withTqdm('# Editable Git install with no remote (lab==1.0)\r\n-e /home/me/checkout'),
    withTqdm('lab @ file:///home/me/miniconda3/conda-bld/lab_17/work'),
    { ...withTqdm('lab==1'), 'pyproject.toml': sourced('path = "../lab"') },
    { ...withTqdm('-e ./vendor/x'), 'vendor/x/setup.py': 'setup(\n  name="lab")' },
    { ...withTqdm('-f wheels\nlab'), 'wheels/lab-1.0-py3-none-any.whl': '' },
    { ...withTqdm('--no-index --find-links=wheels\nlab'), 'wheels/lab-1.0-py3-none-any.whl': '' },
    { ...withTqdm('lab\n-c pins.txt'), 'pins.txt': 'lab @ git+https://git.example/lab' },
    { ...withTqdm('-e .'), 'pyproject.toml': sourced('path = "../lab"') },
    { 'environment.yml': 'dependencies:\n- tqdm\n- pip:\n  - -r more.txt', 'more.txt': '-e ../lab#egg=lab' },
    { 'environment.yml': 'dependencies:\n- tqdm\n- ourgroup::lab' },
    ...['path = "../lab"', 'workspace = true', 'git = "https://git.example/x"', 'url = "https://x.example/x.whl"'].map(
      (source) => ({ 'pyproject.toml': sourced(source) })
    ),
    { 'pyproject.toml': sourced('path = "../lab"'), 'uv.lock': uvLock('registry = "https://pypi.org/simple"') },
    ...['editable = "libs/lab"', 'path = "lab-1.whl"', 'git = "https://git.example/x"'].map((source) => ({
      'uv.lock': uvLock(source)
    })),
    { 'pyproject.toml': poetry('{ git = "https://git.example/x" }') },
    { 'pyproject.toml': project('"lab", "tqdm"', '[tool.poetry.dependencies]\nlab = { path = "../lab" }') },
    { 'pyproject.toml': poetry('"*"'), 'poetry.lock': poetryLock('type = "directory"\nurl = "libs/lab"') }
  ]
  for (const files of cases) {
    const about = JSON.stringify(files)
    const dir = projectFolder(t, { ...files, 'a.py': 'import lab', 'b.py': 'import tqdm' })
    const error = await t.throwsAsync(findProject(dir, RUN), { message: /^the program needs lab \(/ }, about)
    t.notRegex(error.message, /secret/)
    const other = await findProject(dir, ['python', 'b.py'])
    t.deepEqual(other.leftOut, ['lab'], about)
    t.regex(other.packages?.text ?? '', /^-c lab<0$/m, about)
    t.notRegex(linesIn(other).join(), /lab/, about)
  }
})

test('a line that does not name its package is refused if another package may depend on it', async (t) => {
  for (const line of [
    '-e git+https://me:secret@git.example/team/lab.git@v1',
    'https://files.example/lab/archive/refs/tags/lab-1.0.zip',
    '-e ./vendor/lab'
  ]) {
    const programs = { 'a.py': 'import lab', 'b.py': 'import tqdm', 'c.py': 'import json' }
    const dir = projectFolder(t, { ...withTqdm(line), ...programs, 'vendor/lab/setup.py': 'setup(name=NAME)' })
    await t.throwsAsync(findProject(dir, RUN), { message: /^the program needs lab \(/ }, line)
    const error = await t.throwsAsync(findProject(dir, ['python', 'b.py']), { message: /for lab \(.*NAME @ / }, line)
    t.notRegex(error.message, /secret/)
    await t.notThrowsAsync(findProject(dir, ['python', 'c.py']), line)
  }
  const itself = projectFolder(t, { ...withTqdm('-e .'), 'setup.py': 'setup(name=NAME)', 'a.py': 'import tqdm' })
  t.deepEqual(linesIn(await findProject(itself, RUN)), ['tqdm'])
})

test('a fork of a package that providers have is not replaced by theirs if nothing else is installed', async (t) => {
  const find = async (lines: string, code: string) =>
    await findProject(projectFolder(t, { 'requirements.txt': lines, 'a.py': code }), RUN)
  const git = 'git+https://git.example/team'
  await t.throwsAsync(find(`${git}/click.git`, 'import click'), { message: /needs click/ })
  await t.throwsAsync(find(`${git}/our-click.git`, 'import click'), { message: /NAME @ / })
  await t.throwsAsync(find(`ray\n${git}/click.git`, 'import ray'), { message: /NAME @ / })
  const named = await find(`requests\nurllib3 @ ${git}/urllib3.git`, 'import requests')
  t.like(optionalRequirementsIn(withOptionalRequirements('', named.packages?.text ?? '')), {
    needed: ['requests'],
    absent: ['urllib3']
  })
  t.is((await find(`numpy\n${git}/clip.git`, 'import numpy')).packages, undefined)
})

test('providers learn of another version of Ray also if the program imports nothing else', async (t) => {
  const find = async (line: string) =>
    (await findProject(projectFolder(t, { ...withTqdm(line), 'a.py': 'import ray' }), RUN)).packages
  const other = await find('ray[default]==2.40.0')
  t.like(optionalRequirementsIn(withOptionalRequirements('', other?.text ?? '')), { ray: '==2.40.0' })
  t.is(await find(`ray==${lockedPackage('ray')?.version}`), undefined)
})

test('the overrides and exclusions of uv.lock hold at providers', async (t) => {
  const manifest = `[manifest]\nexcludes = ["rich"]
overrides = [{ name = "lab", specifier = "<2" }, { name = "idle" }, { name = "opencv-python", marker = "sys_platform == 'never'" }]\n`
  const overrides = async (files: Record<string, string>) => {
    const { packages } = await findProject(projectFolder(t, { ...files, 'a.py': 'import tqdm' }), RUN)
    return optionalRequirementsIn(withOptionalRequirements('', packages?.text ?? ''))?.overrides
  }
  t.deepEqual(await overrides({ 'uv.lock': manifest + uvLock('registry = "https://pypi.org/simple"') }), [
    'lab==1',
    'opencv-python ; sys_platform == "never"',
    'rich ; sys_platform == "never"'
  ])
  const unlocked = { 'pyproject.toml': project('"tqdm"', '[tool.uv]\nexclude-dependencies = ["rich"]') }
  t.regex((await overrides(unlocked))?.join() ?? '', /^rich ?; sys_platform == "never"$/)
})

test('the overrides of uv hold without a lock, and give dependencies their index', async (t) => {
  const more = `[tool.uv]\noverride-dependencies = ["tqdm==1.0", "rich<13", "lab"]
[[tool.uv.index]]\nname = "lab"\nurl = "${LAB}"\nexplicit = true\n[tool.uv.sources]\nlab = { index = "lab" }`
  const dir = projectFolder(t, { 'pyproject.toml': project('"tqdm>=2"', more), 'a.py': 'import tqdm' })
  const found = await findProject(dir, RUN)
  t.deepEqual(linesIn(found), [`lab --hash=sha256:${NO_FILE}`, 'tqdm==1.0'])
  t.like(optionalRequirementsIn(withOptionalRequirements('', found.packages?.text ?? '')), {
    overrides: ['tqdm==1.0', 'rich<13'],
    sources: [{ pinned: indexId(LAB) }]
  })
})

test('a package of a private index keeps its index, whose address providers do not learn', async (t) => {
  const pinned = { pinned: indexId(LAB) }
  const main = { main: [indexId(LAB)] }
  const extra = { extra: [indexId(LAB)] }
  const index = `[[tool.uv.index]]\nname = "lab"\nurl = "${LAB}"\n`
  const source = `[[tool.poetry.source]]\nname = "lab"\nurl = "${LAB}"\n`
  const cases: Array<[Record<string, string>, object]> = [
    [withTqdm(`-i ${LAB}\nlab`), main],
    [withTqdm('--extra-index-url=https://me:secret@lab.example/simple/\nlab'), extra],
    [withTqdm(`--find-links ${LAB}\nlab`), extra],
    [withTqdm(`--trusted-host lab.example --index-url ${LAB}\nlab`), main],
    [withTqdm(`-i https://pypi.org/simple \\\n  --extra-index-url ${LAB}\nlab`), extra],
    [{ ...withTqdm('lab\n-c pins.txt'), 'pins.txt': `--prefer-binary -i ${LAB}` }, main],
    [{ ...withTqdm('lab'), 'pyproject.toml': `[tool.uv.pip]\nindex-url = "${LAB}"` }, main],
    [{ ...withTqdm('lab'), 'uv.toml': `[pip]\nextra-index-url = ["${LAB}"]` }, main],
    [{ 'environment.yml': `dependencies:\n- pip:\n  - --index-url ${LAB}\n  - lab` }, main],
    [{ 'pyproject.toml': project('"lab"', index) }, main],
    [{ 'pyproject.toml': project('"lab"'), 'uv.toml': `index-url = "${LAB}"` }, main],
    [
      { 'pyproject.toml': project('"lab"', `${index}explicit = true\n[tool.uv.sources]\nLab = { index = "lab" }`) },
      pinned
    ],
    [
      {
        ...withTqdm('lab==1'),
        'pyproject.toml': project('"lab"', `${index}explicit = true\n[tool.uv.sources]\nlab = { index = "lab" }`)
      },
      pinned
    ],
    [{ ...withTqdm('lab==1'), 'uv.toml': `index-url = "${LAB}"` }, main],
    [{ 'uv.lock': uvLock(`registry = "${LAB}"`) }, pinned],
    [{ 'pyproject.toml': poetry('"*"', source) }, main],
    [{ 'pyproject.toml': poetry('{ source = "lab" }', `${source}priority = "explicit"`) }, pinned],
    [{ 'pyproject.toml': poetry('"*"'), 'poetry.lock': poetryLock(`type = "legacy"\nurl = "${LAB}"`) }, pinned]
  ]
  for (const [files, expected] of cases) {
    const about = JSON.stringify(files)
    const { packages } = await findProject(projectFolder(t, { ...files, 'a.py': 'import lab' }), RUN)
    const text = withOptionalRequirements('', packages?.text ?? '')
    t.like(optionalRequirementsIn(text), { needed: ['lab'], sources: [expected] }, about)
    t.regex(text, new RegExp(`^lab\\S* --hash=sha256:${NO_FILE}$`, 'm'), about)
    t.notRegex(text, /example|secret/, about)
  }
})

test('a folder without settings of uv uses the indexes of the nearest folder above, as uv does', async (t) => {
  const main = [{ main: [indexId(LAB)] }]
  const cases: Array<[Record<string, string>, object[]]> = [
    [{ 'a/b/requirements.txt': 'lab' }, main],
    [{ 'a/b/pyproject.toml': project('"lab"'), 'a/pyproject.toml': '[tool.ruff]' }, main],
    [{ 'a/b/pyproject.toml': project('"lab"', '[tool.uv]\npackage = false') }, []],
    [{ 'a/b/requirements.txt': 'lab', 'a/uv.toml': '' }, []]
  ]
  for (const [name, table] of Object.entries({ 'uv.toml': 'index', 'pyproject.toml': 'tool.uv.index' })) {
    for (const [files, expected] of cases) {
      const dir = projectFolder(t, { ...files, [name]: `[[${table}]]\nurl = "${LAB}"`, 'a/b/a.py': 'import lab' })
      const { packages } = await findProject(join(dir, 'a/b'), RUN)
      const { sources = [] } = optionalRequirementsIn(withOptionalRequirements('', packages?.text ?? '')) ?? {}
      t.is(sources.length, expected.length, JSON.stringify([name, files]))
      if (expected.length > 0) t.like(sources, expected)
    }
  }
})

test('the settings of uv count however TOML spells them, and an invalid file is not passed over', async (t) => {
  const find = async (pyproject: string) =>
    await findProject(
      projectFolder(t, { 'requirements.txt': 'lab', 'pyproject.toml': pyproject, 'a.py': 'import lab' }),
      RUN
    )
  for (const pyproject of [`[tool]\nuv.index = [{ url = "${LAB}" }]`, `  [[ tool.uv.index ]]\nurl = "${LAB}"`]) {
    const { packages } = await find(pyproject)
    t.like(optionalRequirementsIn(withOptionalRequirements('', packages?.text ?? ''))?.sources, [
      { main: [indexId(LAB)] }
    ])
  }
  await t.throwsAsync(find(`[[tool.uv.index]]\nurl = ${LAB}`), { message: /pyproject\.toml: line 2 is not valid TOML/ })
})

test("a parent's invalid pyproject.toml without settings of uv, and a 64-bit integer, stop no job", async (t) => {
  for (const files of [
    { 'pyproject.toml': '[tool.ruff]\n[tool.ruff]' },
    { 'job/pyproject.toml': '[tool.uv]\n[tool.mine]\nseed = 9223372036854775807' }
  ] as Array<Record<string, string>>) {
    const dir = projectFolder(t, { ...files, 'job/requirements.txt': 'tqdm', 'job/a.py': 'import tqdm' })
    t.regex((await findProject(join(dir, 'job'), RUN)).packages?.text ?? '', /tqdm/)
  }
})

test('a member of a workspace inherits its sources', async (t) => {
  const dir = projectFolder(t, {
    'pyproject.toml': '[tool.uv.workspace]\nmembers = ["apps/*"]\n[tool.uv.sources]\nlab = { path = "lab" }',
    'apps/one/pyproject.toml': project('"lab"'),
    'apps/one/a.py': 'import lab'
  })
  await t.throwsAsync(findProject(join(dir, 'apps/one'), RUN), {
    message: /needs lab \(it comes from \.\.\/\.\.\/lab\)/
  })
})

test('a member of a workspace gets its own part of the lock at the root', async (t) => {
  const dir = projectFolder(t, {
    'pyproject.toml': '[tool.uv.workspace]\nmembers = ["apps/*"]\nexclude = ["apps/apart"]',
    'uv.lock': `${uvLock('editable = "libs/lab"').replace('virtual = "."', 'virtual = "apps/one"')}
[[package]]\nname = "rich"\nversion = "1"\nsource = { registry = "https://pypi.org/simple" }
[[package]]\nname = "root"\nsource = { virtual = "." }\ndependencies = [{ name = "rich" }]`,
    'apps/one/pyproject.toml': project('"lab", "tqdm"'),
    'apps/one/a.py': 'import tqdm',
    'apps/one/b.py': 'import lab',
    'apps/apart/pyproject.toml': project('"tqdm"'),
    'apps/apart/a.py': 'import tqdm',
    'apps/new/pyproject.toml': project('"tqdm"'),
    'apps/new/a.py': 'import tqdm'
  })
  const found = await findProject(join(dir, 'apps/one'), RUN)
  t.deepEqual([found.packages?.from, linesIn(found)], ['../../uv.lock', ['tqdm==1']])
  await t.throwsAsync(findProject(join(dir, 'apps/one'), ['python', 'b.py']), {
    message: /needs lab \(it comes from \.\.\/\.\.\/libs\/lab\)/
  })
  t.deepEqual(linesIn(await findProject(join(dir, 'apps/apart'), RUN)), ['tqdm'])
  await t.throwsAsync(findProject(join(dir, 'apps/new'), RUN), { message: /lacks this member.*uv lock/ })
})

test('a package that the program finds in the upload is used from there, whatever its modules are called', async (t) => {
  const files = {
    'uv.lock': uvLock('editable = "libs/lab"'),
    'libs/lab/src/bench.py': 'import tqdm',
    'a.py': 'import bench'
  }
  const dir = projectFolder(t, files)
  await t.throwsAsync(findProject(dir, RUN), { message: /needs lab / })
  const { packages, leftOut } = await findProject(dir, RUN, { pythonPath: 'libs/lab/src' })
  t.deepEqual(
    [optionalRequirementsIn(withOptionalRequirements('', packages?.text ?? ''))?.uploaded, leftOut],
    [['lab', 'study'], []]
  )
})

test('a package that providers have is not taken for the project’s own version or copy of it', async (t) => {
  const find = async (line: string) =>
    await findProject(projectFolder(t, { 'requirements.txt': `torch\n${line}`, 'a.py': 'import requests' }), RUN)
  t.deepEqual(linesIn(await find('requests==2.20.0')), ['torch', 'requests==2.20.0'])
  t.deepEqual(linesIn(await find('requests>=2')), ['torch', 'requests>=2'])
  await t.throwsAsync(find('git+https://git.example/requests.git'), { message: /needs requests / })
})

test('a project that is itself a package of providers is not replaced by theirs', async (t) => {
  const dir = projectFolder(t, { 'pyproject.toml': project(''), 'src/click/__init__.py': '', 'a.py': 'import click' })
  await t.throwsAsync(findProject(dir, RUN), { message: /needs src\/click, / })
  await t.notThrowsAsync(findProject(dir, RUN, { pythonPath: 'src' }))
})

test('an explicit index of PyTorch serves its packages alone, through the owner’s mirror', async (t) => {
  const url = 'https://download.pytorch.org/whl/cpu'
  const mirror = 'https://mirror.example/cpu'
  const more = `[[tool.uv.index]]\nname = "cpu"\nurl = "${url}"\nexplicit = true\n[tool.uv.sources]\ntorch = { index = "cpu" }`
  const dir = projectFolder(t, { 'pyproject.toml': project('"torch", "tqdm"', more), 'a.py': 'import torch' })
  const found = await findProject(dir, RUN)
  t.deepEqual(linesIn(found), ['torch', `--extra-index-url ${url}`, 'tqdm'])
  const { sources = [], explicit } =
    optionalRequirementsIn(withOptionalRequirements('', found.packages?.text ?? '')) ?? {}
  const pip = { PIP_EXTRA_INDEX_URL: mirror }
  const mirrors = new Map([[url, mirror]])
  t.deepEqual(sources.map(sourceFinder(pip, mirrors)), [{ index: mirror }])
  t.deepEqual(withoutExplicit(pip, explicit, mirrors), {})
})

test('a Ray of the project’s own is refused by name, and one from a mirror is not', async (t) => {
  const { version = '', hashes: [real = ''] = [] } = lockedPackage('ray') ?? {}
  const other = 'a'.repeat(64)
  const row = (name: string, at: string, index: string, hash: string): string =>
    `[[package]]\nname = "${name}"\nversion = "${at}"\nsource = { registry = "${index}" }
wheels = [{ url = "${name}-${at}-py3-none-any.whl", hash = "sha256:${hash}" }]\n`
  const lock = (at: string, hash: string, others: string) => ({
    'uv.lock': `${row('ray', at, LAB, hash)}dependencies = [{ name = "tqdm" }]\n${row('tqdm', '1', others, other)}
[[package]]\nname = "study"\nsource = { virtual = "." }\ndependencies = [{ name = "ray" }]`
  })
  const find = async (files: Record<string, string>) =>
    await findProject(projectFolder(t, { ...files, 'a.py': 'import ray, tqdm' }), RUN)
  const pinned = `[[tool.uv.index]]\nname = "lab"\nurl = "${LAB}"\nexplicit = true\n[tool.uv.sources]\nray = { index = "lab" }`
  for (const files of [
    lock(version, other, LAB),
    lock('2.40.0', other, 'https://pypi.org/simple'),
    withTqdm(`ray==${version}+lab`),
    withTqdm(`ray==${version} --hash=sha256:${other}`),
    { 'pyproject.toml': project('"ray", "tqdm"', pinned) }
  ])
    await t.throwsAsync(find(files), { message: /needs ray \(/ }, JSON.stringify(files))
  for (const files of [lock(version, real, LAB), lock('2.40.0', other, LAB)])
    t.deepEqual(linesIn(await find(files)), [`tqdm==1 --hash=sha256:${other}`])
  t.true(linesIn(await find(withTqdm(`-i ${LAB}\nray>=2`))).includes(`ray --hash=sha256:${NO_FILE}`))
})

test('the public index of a vendor counts only for the vendor’s packages', async (t) => {
  const lines = async (text: string) =>
    linesIn(await findProject(projectFolder(t, { ...withTqdm(text), 'a.py': 'import tqdm' }), RUN))
  const bound = (name: string): string[] => [`${name} --hash=sha256:${NO_FILE}`, 'tqdm']
  t.deepEqual(await lines('--extra-index-url https://download.pytorch.org/whl/nightly/cu128\ntorch'), bound('torch'))
  t.deepEqual(await lines('--extra-index-url https://pypi.nvidia.com\ncudf-cu12'), bound('cudf-cu12'))
  t.deepEqual(await lines('-f https://data.pyg.org/whl/torch-2.5.0+cpu.html\npyg_lib'), bound('pyg_lib'))
  t.deepEqual(await lines('-f https://storage.googleapis.com/jax-releases/jax_releases.html\njax'), ['tqdm', 'jax'])
  for (const links of ['', '-f https://download.pytorch.org/whl/torch_stable.html\n'])
    t.deepEqual(await lines(`${links}torch==2.5.1+cu121`), [
      'torch==2.5.1+cu121',
      '--extra-index-url https://download.pytorch.org/whl/cu121',
      'tqdm'
    ])
})

test('packages of public conda channels in the output of pip freeze come from the provider’s index', async (t) => {
  const frozen = `pandas @ file:///home/conda/feedstock_root/build_artifacts/pandas_1726878398774/work
numpy @ file:///croot/numpy_and_numpy_base_1708638617955/work/dist/numpy-1.26.4-cp311-cp311-linux_x86_64.whl#sha256=ab
six @ file:///tmp/build/80754af9/six_1644875935023/work
certifi @ file:///C:/b/abs_35d7n66oz9/certifi_1707229248467/work/certifi`
  const found = await findProject(projectFolder(t, { ...withTqdm(frozen), 'a.py': 'import pandas' }), RUN)
  t.deepEqual([linesIn(found), found.leftOut], [['tqdm', 'pandas', 'numpy', 'six', 'certifi'], []])
})

test('a lock that lacks what pyproject.toml asks for is refused', async (t) => {
  const locks = {
    'uv.lock': uvLock('registry = "https://pypi.org/simple"'),
    'poetry.lock': poetryLock('type = "pypi"')
  }
  for (const [name, lock] of Object.entries(locks)) {
    const find = async (needs: string) =>
      await findProject(projectFolder(t, { [name]: lock, 'pyproject.toml': project(needs), 'a.py': 'import lab' }), RUN)
    await t.throwsAsync(find('"lab>=2"'), { message: /it lacks lab>=2, .* Run `(uv|poetry) lock`/ })
    await t.throwsAsync(find('"lab>=2rc1"'), { message: /it lacks lab>=2rc1, / })
    await t.notThrowsAsync(find('"lab>1rc1"'))
    await t.throwsAsync(find('"lab", "rich"'), { message: /it lacks rich, / })
    await t.notThrowsAsync(find(`"Lab (>=1,<2)", "pywin32; os_name == 'nt'"`))
  }
})

async function merge(t: ExecutionContext, main: string, other: string) {
  const dir = projectFolder(t, { 'wheels/ant-1-py3-none-any.whl': '' })
  const read = async (text: string) => await readPipLines(text, dir, { extras: [], groups: [], uses: [] })
  return mergeFiles(await read(main), await read(other), 'other.txt')
}

test('a pin keeps its version and its extras, and takes the index of the other file', async (t) => {
  for (const line of [
    'ant',
    'ant>=1',
    'ant==2',
    `ant==2 --hash=sha256:${'a'.repeat(64)}`,
    'ant ; os_name == "posix"'
  ]) {
    const { packages, indexUses } = await merge(t, 'ant[x]==1', `-i ${LAB}\n${line}`)
    t.deepEqual(packages, [{ name: 'ant', line: 'ant[x]==1', indexes: { main: [LAB], extra: [] } }], line)
    t.like(indexUses, [{ url: LAB }])
  }
})

test('a pin chooses among the files that the other file links', async (t) => {
  const { packages } = await merge(t, 'ant==1', '-f wheels\nant')
  t.like(packages, [{ line: 'ant==1' }, { origin: { isLink: true } }])
})

test('one build of the pinned version takes the place of the pin', async (t) => {
  t.like((await merge(t, 'ant==1', 'ant==1+cpu')).packages, [{ line: 'ant==1+cpu' }])
})
