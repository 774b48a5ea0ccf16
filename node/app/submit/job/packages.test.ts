import { join } from 'node:path'
import test from 'ava'
import { projectFolder } from '../../../lease/environment/project/_project.ts'
import { withProject } from './packages.ts'

const LOCK = `version = 1
requires-python = ">=3.13"
[[package]]
name = "sub"
version = "0"
source = { virtual = "." }
dependencies = [{ name = "tqdm" }]
[[package]]
name = "tqdm"
version = "4.66.0"
source = { registry = "https://index.example/simple" }
`

test("a job asks for no Python that its lock excludes, whatever the repository's root allows", async (t) => {
  for (const [range, otherPythons] of [
    ['==3.11.*', undefined],
    ['>=3.12', ['3.14']]
  ] as const) {
    const root = projectFolder(t, {
      '.git/HEAD': '',
      'pyproject.toml': `[project]\nrequires-python = "${range}"\n`,
      'sub/pyproject.toml': '[project]\nname = "sub"\ndependencies = ["tqdm"]\n',
      'sub/uv.lock': LOCK,
      'sub/a.py': 'import tqdm'
    })
    const { job } = await withProject({ command: ['python', 'a.py'] }, join(root, 'sub'))
    t.like(job, { packages: { python: '3.13', otherPythons } }, range)
  }
})
