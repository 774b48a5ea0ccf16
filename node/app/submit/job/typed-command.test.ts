import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { UsageError } from '../../command/errors.ts'
import { entryPoint } from './source.ts'
import { toProviderCommand } from './typed-command.ts'

function project(t: ExecutionContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-typed-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'src'))
  for (const name of ['train.py', 'src/other.py', 'with blank']) writeFileSync(join(folder, name), '')
  return folder
}

test('files of the working directory can be named by their path on this machine', (t) => {
  const folder = project(t)
  const command = toProviderCommand(
    ['python', join(folder, 'src/other.py'), '--config', join(folder, 'train.py')],
    folder
  )
  t.deepEqual(command, ['python', '/work/src/other.py', '--config', '/work/train.py'])
  t.is(entryPoint(command, folder), 'src/other.py')
  const link = `${folder}-link`
  symlinkSync(folder, link)
  t.teardown(() => rmSync(link))
  t.deepEqual(toProviderCommand(['python', join(link, 'train.py')], folder), ['python', '/work/train.py'])
  const others = ['/bin/sh', '-c', 'ls', join(folder, 'new'), '/tmp']
  t.deepEqual(toProviderCommand(others, folder), others)
})

test('a shell line that was typed as one word is run by a shell', (t) => {
  const folder = project(t)
  t.deepEqual(toProviderCommand(['python train.py | tee log'], folder), ['bash', '-c', 'python train.py | tee log'])
  t.deepEqual(toProviderCommand(['./with blank'], folder), ['./with blank'])
  t.deepEqual(toProviderCommand(['nvidia-smi'], folder), ['nvidia-smi'])
})

test('tools that only choose an environment are left out', (t) => {
  const folder = project(t)
  t.deepEqual(toProviderCommand(['uv', 'run', 'train.py', '--lr', '1'], folder), ['python', 'train.py', '--lr', '1'])
  t.deepEqual(toProviderCommand(['poetry', 'run', 'python', 'train.py'], folder), ['python', 'train.py'])
  t.deepEqual(toProviderCommand(['conda', 'run', '-n', 'ml', 'torchrun', 'train.py'], folder), ['torchrun', 'train.py'])
  t.deepEqual(toProviderCommand(['uv', 'run', '--', 'pytest'], folder), ['pytest'])
  const error = t.throws(() => toProviderCommand(['uv', 'run', '--project', '..', 'train.py'], folder), {
    instanceOf: UsageError
  })
  t.regex(error.message, /its option --project has no meaning there/)
  t.deepEqual(toProviderCommand(['uv', 'pip', 'list'], folder), ['uv', 'pip', 'list'])
  t.deepEqual(toProviderCommand(['uv', 'run', '--frozen', '--no-sync', 'train.py'], folder), ['python', 'train.py'])
  const conda = ['conda', 'run', '--no-capture-output', '-n', 'ml', 'python', 'train.py']
  t.deepEqual(toProviderCommand(conda, folder), ['python', 'train.py'])
})

test('with the internet, uv itself installs what only it knows of', (t) => {
  const folder = project(t)
  const withRich = ['uv', 'run', '--with', 'rich', 'train.py']
  t.deepEqual(toProviderCommand(withRich, folder, true), withRich)
  writeFileSync(join(folder, 'own.py'), '# /// script\n# dependencies = ["rich"]\n# ///\nimport rich\n')
  t.deepEqual(toProviderCommand(['uv', 'run', 'own.py'], folder, true), ['uv', 'run', 'own.py'])
  t.deepEqual(toProviderCommand(['uv', 'run', 'train.py'], folder, true), ['python', 'train.py'])
})

test("a runner's task is refused by name, and never becomes the program of that name", (t) => {
  const cases = [
    ['pixi run test -q', 'pixi.toml', '[tasks]'],
    ['pixi run --frozen test', 'pixi.toml', '\ufeff[feature.dev.target.linux-64.tasks]\r'],
    ['pixi run test', 'pyproject.toml', '[tool.pixi.feature.dev.tasks]'],
    ['pdm run test', 'pyproject.toml', '[tool.pdm.scripts]'],
    ['rye run test', 'pyproject.toml', '[tool.rye.scripts]'],
    ['hatch run test', 'pyproject.toml', '[tool.hatch.envs.default.scripts]'],
    ['hatch run dev:test', 'hatch.toml', '[envs.dev.scripts]'],
    ['pipenv run test', 'Pipfile', '[scripts]']
  ] as const
  for (const [line, file, table] of cases) {
    const folder = project(t)
    const words = line.split(' ')
    writeFileSync(join(folder, file), `${table}\ntest = "python check.py"\n`)
    for (const from of [folder, join(folder, 'src')])
      t.throws(() => toProviderCommand(words, from), {
        message: new RegExp(`test' is a ${words[0]} task in .*${file}`)
      })
    t.deepEqual(toProviderCommand([...words.slice(0, 2), 'pytest', 'test'], folder), ['pytest', 'test'])
    writeFileSync(join(folder, 'src', file), `${table}\n`)
    t.notThrows(() => toProviderCommand(words, join(folder, 'src')), 'a nested project has its own tasks')
  }
})
