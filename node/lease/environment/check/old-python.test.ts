import test from 'ava'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { projectFolder } from '../project/_project.ts'
import { venvFiles } from '../project/local/_environment.ts'
import { findEnvironment } from '../project/local/environment.ts'
import { findProject } from '../project/packages.ts'
import { requireWheels } from './old-python.ts'
import { optionalRequirementsIn, withOptionalRequirements } from '../packages/optional-requirements.ts'
import { joinLock } from '../packages/source-builder.ts'

test("a job names the project's packages that came as wheels for a Python that providers lack", async (t) => {
  const tag = 'cp39-cp39-manylinux2014_x86_64'
  const installed = [
    { name: 'fast', version: '1', tag, needs: ['faster'] },
    { name: 'faster', version: '1', tag },
    { name: 'pure', version: '1' },
    { name: 'built', version: '1', tag: 'cp39-cp39-linux_x86_64' },
    { name: 'outdated', version: '1', tag },
    { name: 'unrelated', version: '1', tag }
  ]
  const oldPythonWith = async (python: string): Promise<unknown> => {
    const files = { 'a.py': 'import fast', 'requirements.txt': 'fast==1\npure\nbuilt\noutdated==2' }
    const dir = projectFolder(t, { ...files, ...venvFiles('.venv', installed, python) })
    const { packages } = await findProject(dir, ['python', 'a.py'], { environment: findEnvironment(dir, {}) })
    return optionalRequirementsIn(withOptionalRequirements('', packages!.text))?.oldPython
  }
  for (const version of ['3.8', '3.10'])
    t.deepEqual(await oldPythonWith(version), { version, compiled: ['fast', 'faster'] })
  t.is(await oldPythonWith('3.11'), undefined)
})

test('the job stops if such a package would be built or replaced, or has no wheel', async (t) => {
  const oldPython = { version: '3.9', compiled: ['fast'] }
  const outcomes = [
    async (name: string) => ({ lock: joinLock('', [`${name}==1 --hash=sha256:0`]), changes: [] }),
    async (name: string) => ({ lock: '', changes: [name] }),
    async (name: string) => {
      throw new LayerError(LayerErrorCode.clash, `Because ${name}==1 has no usable wheels and you require it`)
    }
  ]
  for (const outcome of outcomes) {
    const error = await t.throwsAsync<LayerError>(requireWheels(outcome('fast'), oldPython, '3.11'), {
      message:
        /^your Python is 3\.9, .* fast .* 3\.11\. In an environment\.yml, list python=3\.9, and the packages under pip:/
    })
    t.true(error.isFinal)
    const [other, expected] = await Promise.allSettled([
      requireWheels(outcome('pure'), oldPython, '3.11'),
      outcome('pure')
    ])
    t.deepEqual(other, expected)
  }
})
