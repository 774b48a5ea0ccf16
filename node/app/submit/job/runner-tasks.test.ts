import { join } from 'node:path'
import test from 'ava'
import { projectFolder } from '../../../lease/environment/project/_project.ts'
import { withProject } from './packages.ts'
import { toProviderCommand } from './typed-command.ts'

const OTHER_FORMS = [
  '{ callable = "tool:main" }',
  '{ reference = "tool:main", type = "console" }',
  '{ reference = "tool.sh", type = "file" }',
  '"tool:main [extra]"'
]

const files = (script: string, isPackage = true) => ({
  'pyproject.toml': `[tool.poetry]\nname = "tool"\npackage-mode = ${isPackage}\n[tool.poetry.scripts]\n${script}`,
  'tool.py': 'def main(): pass',
  'docs/index.md': ''
})

test('a Poetry script named test calls its function, unless its project is not uploaded', async (t) => {
  for (const isPackage of [true, false]) {
    const folder = projectFolder(t, files('test = "tool:main"', isPackage))
    const typed = ['poetry', 'run', 'test', '-q']
    const { job } = await withProject({ command: toProviderCommand(typed, folder) }, folder)
    t.regex(job.command.join(' '), /^python -c .*tool.*main.* -q$/)
    t.throws(() => toProviderCommand(typed, join(folder, 'docs')), {
      message: /'test' is a Poetry script .*not uploaded/
    })
  }
})

test('other forms of a Poetry script are refused if another program, or none, could run', (t) => {
  for (const form of OTHER_FORMS) {
    const run = (name: string, isPackage = true) =>
      toProviderCommand(['poetry', 'run', name], projectFolder(t, files(`"${name}" = ${form}`, isPackage)))
    if (form.includes('callable')) t.throws(() => run('my-tool'), { message: /do not install/ })
    else t.deepEqual(run('my-tool'), ['my-tool'])
    t.throws(() => run('my-tool', false), { message: /'my-tool' is a Poetry script .*do not install/ })
    for (const name of ['test', 'serve', 'tool.py']) t.throws(() => run(name), { message: /is a Poetry script/ })
  }
})
