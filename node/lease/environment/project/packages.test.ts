import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { linesIn, projectFolder } from './_project.ts'
import { findProject, NOT_NEEDED_REASON } from './packages.ts'

test('requirements.txt of the folder is taken, without lines that providers refuse', async (t) => {
  const text = [
    '--extra-index-url https://download.pytorch.org/whl/cu126',
    'torch==2.9.0',
    'pandas>=2 # tables',
    'ray[tune]==2.49.1',
    '-e .',
    'swarm-client==0.2.0',
    'git+https://me:secret@git.example/team/private-tool.git@main#egg=private-tool',
    'flash-attn @ https://files.example/flash_attn-2.8-cp311-linux_x86_64.whl'
  ]
  const dir = projectFolder(t, { 'requirements.txt': text.join('\r\n'), 'train.py': 'import torch' })
  const found = await findProject(dir, ['python', 'train.py'])
  t.like(found, { packages: { from: 'requirements.txt', count: 3 }, leftOut: ['private-tool', 'flash-attn'] })
  const index = '--extra-index-url https://download.pytorch.org/whl/cu126'
  t.deepEqual(linesIn(found), [index, 'torch==2.9.0', 'pandas>=2', 'ray[tune]'])
  t.notRegex(found.packages?.text ?? '', /secret/)
})

test('ray.data gets its packages without an import of its own', async (t) => {
  const dir = projectFolder(t, { 'requirements.txt': 'ray[data]', 'etl.py': 'import ray\nray.data.range(8).show()' })
  t.deepEqual(linesIn(await findProject(dir, ['python', 'etl.py'])), ['ray[data]'])
})

test('constraints go along with the requirements', async (t) => {
  const dir = projectFolder(t, {
    'requirements.txt': 'torch\n-c pins.txt',
    'pins.txt': 'sympy<2',
    'a.py': 'import torch'
  })
  t.deepEqual(linesIn(await findProject(dir, ['python', 'a.py'])), ['-c sympy<2', 'torch'])
})

test('a file of PowerShell in UTF-16 is read, and one that cannot be read is refused', async (t) => {
  const utf16 = Buffer.from('\uFEFFpandas==2.3.3\r\n', 'utf16le')
  const found = await findProject(projectFolder(t, { 'requirements.txt': utf16, 'a.py': 'import pandas' }), [
    'python',
    'a.py'
  ])
  t.deepEqual(linesIn(found), ['pandas==2.3.3'])
  const broken = projectFolder(t, { 'requirements.txt': '-r missing.txt\npandas', 'a.py': 'import pandas' })
  await t.throwsAsync(findProject(broken, ['python', 'a.py']), { message: /missing\.txt.* cannot be read/ })
})

test('a program that imports nothing from outside waits for no packages', async (t) => {
  const dir = projectFolder(t, {
    'requirements.txt': 'torch\nscikit-learn\n',
    'hello.py':
      '"""\nimport torch\n"""\nimport os, json\nfrom ray import remote\nfrom helpers.text import shout\nimport tools\n',
    'helpers/text.py': 'import numpy as np\nfrom . import more\n',
    'helpers/more.py': 'import re',
    'tools/__init__.py': '',
    'train.py': 'import hello; import torch',
    'deep.py': 'import tools.fit',
    'tools/fit.py': 'def fit():\n  from sklearn import svm\n',
    'tuning.py': 'from ray import tune',
    'starter.py': 'import subprocess\nsubprocess.run(["python", "train.py"])',
    'go.sh': 'set -e\npython train.py\n',
    'quiet.sh': '# python train.py\nls -l\n'
  })
  const uses = async (...command: string[]) => (await findProject(dir, command)).packages !== undefined
  for (const command of ['python hello.py', 'hostname -f']) t.false(await uses(...command.split(' ')), command)
  t.is((await findProject(dir, ['python', 'hello.py'])).unused?.why, NOT_NEEDED_REASON)
  t.false(await uses('python', '-c', 'print(1)'))
  for (const command of [
    'python train.py',
    'python -u deep.py --lr 1',
    'python tuning.py',
    'python starter.py',
    'bash go.sh',
    'bash quiet.sh',
    'torchrun --standalone hello.py',
    'python -m torch.distributed.run hello.py'
  ])
    t.true(await uses(...command.split(' ')), command)
  t.true(await uses('python', '-c', 'import torch'))
  t.true(await uses('bash', '-c', 'cd . && python train.py'))
})

test('a command whose code cannot be seen gets all packages', async (t) => {
  const dir = projectFolder(t, {
    'requirements.txt': 'numpy==1.26.4\n',
    Makefile: 'train:\n\tpython train.py\n',
    'train.py': 'import numpy',
    'one.sh': 'python "$1.py"\n',
    'all.sh': 'for script in *.py; do\n  python "$script"\ndone\n'
  })
  for (const command of ['make train', 'env A=1 just train', 'bash all.sh', 'bash one.sh train'])
    t.deepEqual(linesIn(await findProject(dir, command.split(' '))), ['numpy==1.26.4'], command)
  t.is((await findProject(dir, ['sh', '-c', 'nvidia-smi -L | wc -l'])).packages, undefined)
})

test('a file whose dependencies are not read is named if the program imports a package', async (t) => {
  const programs = { 'a.py': 'import numpy', 'b.py': 'import os' }
  for (const [name, files] of Object.entries<Record<string, string>>({
    'setup.py': { 'setup.py': 'setup(name="lab", install_requires=["numpy<2"])', 'requirements.txt': '-e .' },
    Pipfile: { Pipfile: '[packages]\nnumpy = "<2"' }
  })) {
    const dir = projectFolder(t, { ...programs, ...files })
    t.is((await findProject(dir, ['python', 'a.py'])).unused?.from, name)
    t.not((await findProject(dir, ['python', 'b.py'])).unused?.from, name)
  }
})

test('a lock file that is not read is named, unless it was exported to requirements.txt', async (t) => {
  const project = { 'pyproject.toml': '[project]\nname = "x"\ndependencies = ["tqdm>=4"]', 'a.py': 'import tqdm' }
  for (const lock of ['pdm.lock', 'pixi.lock', 'requirements.lock']) {
    const find = async (more: Record<string, string>) =>
      await findProject(projectFolder(t, { ...project, [lock]: '', ...more }), ['python', 'a.py'])
    t.like(await find({}), { packages: { from: 'pyproject.toml' }, unused: { from: lock } })
    t.is((await find({ 'requirements.txt': 'tqdm==4.66.0' })).unused, undefined)
  }
})

test('--pre is refused unless it changes nothing', async (t) => {
  const find = async (text: string) =>
    await findProject(projectFolder(t, { 'requirements.txt': text, 'a.py': 'import tqdm' }), ['python', 'a.py'])
  await t.throwsAsync(find('--pre\ntqdm>=4\n'), { message: /requirements\.txt cannot be used: .*--pre/ })
  t.deepEqual(linesIn(await find('--pre\ntqdm==5.0rc1\n')), ['tqdm==5.0rc1'])
})

test('`jupyter` comes with any package that brings it along', async (t) => {
  for (const name of ['jupyterlab', 'nbconvert==7.18.0', 'jupyter']) {
    const dir = projectFolder(t, { 'requirements.txt': name, 'a.ipynb': '{}' })
    const { packages } = await findProject(dir, ['jupyter', 'nbconvert', '--execute', 'a.ipynb'])
    t.is(packages?.count, 1, name)
  }
})

test('a script that installs something gets the declared packages too, and fails without them', async (t) => {
  const dir = projectFolder(t, { 'requirements.txt': 'torch', 'train.py': 'import torch' })
  const found = await findProject(dir, ['sh', '-c', 'pip install rich; python train.py'])
  t.deepEqual(linesIn(found), ['torch'])
  t.falsy(found.isOptional)
})

test('packages that no import names are installed, unless the command is plain', async (t) => {
  const find = async (code: string, command = ['python', 'a.py']) =>
    linesIn(await findProject(projectFolder(t, { 'requirements.txt': 'forest', 'a.py': code }), command))
  for (const code of [
    'import pickle',
    'import jsonschema',
    'from importlib.metadata import entry_points',
    'import numpy\nnumpy.load("model.npy", allow_pickle=True)',
    'from os import system\nsystem("grow")',
    'def grow(): import forest',
    'import os, \\\n  forest'
  ])
    t.deepEqual(await find(code), ['forest'], code)
  for (const line of ['SEED=1 grow', 'echo $(grow)', 'ls | grow'])
    t.deepEqual(await find('', ['bash', '-c', line]), ['forest'], line)
  t.deepEqual(await find('', ['bash', '-c', 'nvidia-smi | head -3; df -h']), [])
  t.deepEqual(await find('import os, sys, time, numpy, ray\nprint(sys.executable)'), [])
})

test('an unreadable file stops even a program that shows no need for it, unless it is told to install nothing', async (t) => {
  const dir = projectFolder(t, { 'requirements.txt': '-r gone.txt', 'a.py': 'import pickle' })
  for (const command of [
    ['python', 'a.py'],
    ['sh', '-c', 'pip install rich; python a.py']
  ]) {
    await t.throwsAsync(findProject(dir, command), { message: /gone\.txt/ })
    t.is((await findProject(dir, command, { wantsPackages: false })).packages, undefined)
  }
})

test('what pyproject.toml declares beyond requirements.txt is installed too, and the pins of the list win', async (t) => {
  const dir = projectFolder(t, {
    'requirements.txt': 'tqdm==4.60.0\nonnxruntime-gpu\njsonschema==4.20.0\npsycopg-binary\nrich',
    'pyproject.toml':
      '[project]\nname = "x"\ndependencies = ["tqdm>=4.66", "onnxruntime", "jsonschema[format]", "psycopg", "rich<14"]'
  })
  const found = await findProject(dir, ['make'])
  t.deepEqual(linesIn(found).slice(5), ['jsonschema[format]==4.20.0', 'psycopg', 'rich<14'])
})

test('beside requirements.txt, uv run keeps the pins and constraints of pyproject.toml, and no command loses its fork', async (t) => {
  const find = async (rest: string, options = {}) => {
    const files = { 'requirements.txt': 'tqdm==4.60\nrich', 'pyproject.toml': `[project]\ndependencies = ${rest}` }
    return await findProject(projectFolder(t, files), ['python', '-c', 'import tqdm'], options)
  }
  const found = await find('["tqdm==4.66"]\n[tool.uv]\nconstraint-dependencies = ["six<2"]', {
    runner: { tool: 'uv', switches: [] }
  })
  t.deepEqual(linesIn(found), ['-c six<2', 'tqdm==4.66', 'rich'])
  await t.throwsAsync(find('["tqdm @ git+https://git.example/tqdm"]'), { message: /needs tqdm/ })
})

test('without a lock, a workspace root constrains its members, and stands for all if it is no project', async (t) => {
  const dir = projectFolder(t, {
    'pyproject.toml': '[tool.uv]\nworkspace.members = ["app"]\nconstraint-dependencies = ["tqdm<4"]',
    'app/pyproject.toml': '[project]\nname = "app"\ndependencies = ["tqdm"]'
  })
  t.deepEqual(linesIn(await findProject(join(dir, 'app'), ['make'])), ['-c tqdm<4', 'tqdm'])
  t.regex(String((await findProject(dir, ['make'], { env: { HOME: dir } })).packages?.text), /"editable","path":"app"/)
})

test('extras for different hardware are not chosen by size', async (t) => {
  const find = async (extras: string) =>
    await findProject(projectFolder(t, { 'pyproject.toml': `[project.optional-dependencies]\n${extras}` }), [
      'python',
      '-c',
      'import jax'
    ])
  await t.throwsAsync(find('cpu = ["jax"]\ncuda12 = ["jax[cuda12]"]'), { message: /--extra cpu or --extra cuda12/ })
  t.deepEqual(linesIn(await find('gpu = ["jax"]\ndev-gpu = ["jax", "ruff"]')), ['jax'])
})

test('a program needs Ray if it imports it, and may use it if any file of an unseen command does', async (t) => {
  const dir = projectFolder(t, { 'requirements.txt': 'tqdm', 'a.py': 'import tqdm, yaml', 'b.py': 'import a, ray' })
  t.deepEqual((await findProject(dir, ['python', 'a.py'])).raylessImports, ['pyyaml'])
  t.is((await findProject(dir, ['python', 'b.py'])).raylessImports, undefined)
  t.deepEqual((await findProject(dir, ['make'])).raylessImports, ['pyyaml', 'ray'])
})

test('a program is found also if the command changes its directory, and a comment installs nothing', async (t) => {
  const dir = projectFolder(t, {
    'requirements.txt': 'numpy==1.26.4\nlab @ git+https://git.example/lab\n',
    'scripts/train.py': 'import numpy',
    'scripts/run.sh': '# First: cd ..; pip install -r requirements.txt\ncd "$(dirname "$0")"\npython train.py\n',
    'other/train.py': 'import lab'
  })
  for (const command of [
    ['sh', '-c', 'cd scripts && python train.py'],
    ['sh', '-c', 'cd scripts; sh run.sh'],
    ['sh', 'scripts/run.sh'],
    ['python', '/work/scripts/train.py']
  ])
    t.deepEqual(linesIn(await findProject(dir, command)), ['numpy==1.26.4'], command.join(' '))
  await t.throwsAsync(findProject(dir, ['sh', '-c', 'cd other && python train.py']), { message: /needs lab/ })
  writeFileSync(join(dir, 'train.py'), 'import json')
  t.deepEqual(linesIn(await findProject(dir, ['sh', '-c', 'cd scripts && python train.py'])), ['numpy==1.26.4'])
  t.falsy((await findProject(dir, ['sh', '-c', 'cd /work && python train.py'])).isOptional)
})

test('a dataset in the folder is not searched for programs', async (t) => {
  const dir = projectFolder(t, { 'requirements.txt': 'tqdm', 'a.py': 'import subprocess, tqdm', 'data/a.txt': '' })
  symlinkSync('/elsewhere/b.txt', join(dir, 'data/b.txt'))
  t.deepEqual(linesIn(await findProject(dir, ['python', 'a.py'], { without: [join(dir, 'data')] })), ['tqdm'])
})

test('packages below src are found, also by a script of the project', async (t) => {
  const toml = '[project]\nname = "my-kit"\n[project.scripts]\nmy-train = "kit.cli:app.main"\n'
  const files = {
    'pyproject.toml': toml,
    'src/kit/__init__.py': '',
    'src/kit/cli.py': 'from kit import deep',
    'src/kit/deep.py': 'import torch',
    'src/plain.py': 'import json, other',
    'src/other.py': '',
    'a.py': 'from kit.cli import app',
    'b.py': 'import json'
  }
  const dir = projectFolder(t, files)
  const from = async (folder: string, ...command: string[]) => (await findProject(folder, command)).usesSrc
  t.true(await from(dir, 'python', 'a.py'))
  t.true(await from(dir, 'python', '-m', 'kit.cli'))
  t.is(await from(dir, 'python', 'b.py'), undefined)
  t.is(await from(dir, 'python', 'src/plain.py'), undefined, 'Python looks beside the program anyway')
  t.is(
    (await findProject(dir, ['python', 'a.py'], { wantsPackages: false })).usesSrc,
    true,
    'also with packages that the user has named'
  )
  const hiding = projectFolder(t, { ...files, 'src/numpy.py': '' })
  t.is(await from(hiding, 'python', 'a.py'), undefined, 'it would take the place of a module that Ray needs')
  const { command } = await findProject(dir, ['my-train', '--lr', '1'])
  t.deepEqual(command, [
    'python',
    '-c',
    "import sys; from kit.cli import app; sys.argv[0] = 'my-train'; sys.exit(app.main())",
    '--lr',
    '1'
  ])
  t.is((await findProject(dir, ['hostname'])).command, undefined)
})

test('a file with more packages than providers take is refused', async (t) => {
  const lines = Array.from({ length: 2500 }, (_, number) => `package-${number}==1`)
  const dir = projectFolder(t, { 'requirements.txt': lines.join('\n'), 'a.py': 'import torch' })
  await t.throwsAsync(findProject(dir, ['python', 'a.py']), { message: /more packages than providers accept/ })
})

test('test runners find the packages in src of a project that can be installed', async (t) => {
  const files = { 'src/kit/__init__.py': '', 'tests/test_a.py': 'import kit', 'all.sh': 'pytest -q' }
  const dir = projectFolder(t, { ...files, 'pyproject.toml': '[project]\nname = "kit"\n' })
  for (const command of ['pytest', 'python -m pytest', 'python -m unittest discover', 'sh all.sh'])
    t.true((await findProject(dir, command.split(' '))).usesSrc, command)
  t.is((await findProject(dir, ['pytest'], { isInImage: true })).usesSrc, undefined)
  t.is((await findProject(dir, ['sh', '-c', 'pip install . && pytest'])).usesSrc, undefined)
  const others: Array<Record<string, string>> = [
    {},
    { 'pyproject.toml': '[tool.ruff]' },
    { 'setup.py': '', 'src/__init__.py': '' }
  ]
  for (const more of others)
    t.is((await findProject(projectFolder(t, { ...files, ...more }), ['pytest'])).usesSrc, undefined)
})
