import test from 'ava'
import { projectFolder } from './_project.ts'
import { projectPython, pythonWithin } from './python-version.ts'

test('a range asks for its oldest Python, unless the default is one of several that fit', (t) => {
  const ranges = [undefined, '>=3.9', '>=3.12', '~=3.13.1', '==3.11.*', '>=3.10,!=3.11.*', '<3.11']
  t.deepEqual(ranges.map(pythonWithin), [undefined, undefined, '3.12', '3.13', '3.11', '3.12', undefined])
})

test('a project without dependencies has a Python too, and .python-version comes first', async (t) => {
  const pyproject = { 'pyproject.toml': '[project]\nname = "x"\nrequires-python = ">=3.12"\n' }
  const pythonOf = async (files: Record<string, string>) => await projectPython(projectFolder(t, files))
  t.is(await pythonOf({}), undefined)
  t.is(await pythonOf(pyproject), '3.12')
  t.is(await pythonOf({ ...pyproject, '.python-version': '# for uv\n3.13.2\n' }), '3.13')
  t.is(await pythonOf({ 'pyproject.toml': '[tool.poetry.dependencies]\npython = "^3.13"\n' }), '3.13')
  t.is(await pythonOf({ 'pyproject.toml': 'python [' }), undefined)
})
