import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'

const PACKAGE = import.meta.dirname
const PROGRAM = 'import sys, _swarm_ray.ahead; print("ray.data" in sys.modules)'
/** The modules of a complete environment. */
const MODULES = {
  'pandas/__init__.py': '',
  'pyarrow/__init__.py': '',
  'pyarrow/parquet.py': '',
  'ray/__init__.py': '',
  'ray/data.py': ''
}

/** Whether a worker with this id of a Ray job imports Ray Data, in an environment with these files. */
async function imports(job: string, files: Record<string, string>): Promise<boolean> {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-ahead-'))
  try {
    for (const [path, text] of Object.entries(files)) {
      await mkdir(join(folder, path, '..'), { recursive: true })
      await writeFile(join(folder, path), text)
    }
    const env = { ...process.env, PYTHONPATH: `${folder}:${PACKAGE}`, PYTHONDONTWRITEBYTECODE: '1', RAY_JOB_ID: job }
    const { stdout } = await promisify(execFile)('python3', ['-S', '-c', PROGRAM], { env })
    return stdout.trim() === 'True'
  } finally {
    await rm(folder, { recursive: true })
  }
}

test('only a worker that was started ahead imports Ray Data, and not one for which a task waits', async (t) => {
  t.true(await imports('ffffffff', MODULES))
  t.false(await imports('01000000', MODULES))
})

test('a missing or broken package is no error for the worker, which Ray would otherwise end', async (t) => {
  t.false(await imports('ffffffff', { 'ray/__init__.py': '', 'ray/data.py': '' }))
  t.false(await imports('ffffffff', { ...MODULES, 'pyarrow/__init__.py': 'raise ValueError("of another numpy")' }))
})
