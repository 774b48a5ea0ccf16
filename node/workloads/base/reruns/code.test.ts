import { join } from 'node:path'
import test from 'ava'
import { digestOfContent } from '../../../files/archive/content-digest.ts'
import { packDirectory } from '../../../files/archive/pack.ts'
import { scratch, writeSet } from '../../../files/data/_sets.ts'
import { digestOfCode } from './code.ts'

// The keys of stored maps and pipelines were made that way.
test('the digest of code is that of an archive without the unused files', async (t) => {
  const dir = await writeSet(await scratch(t), {
    'train.py': 'import lib.model',
    'lib/model.py': '',
    'evaluate.py': 'x',
    'tools/plot.py': 'y',
    keys: 'k',
    '.swarmignore': '!__pycache__\n!*.pyc\n',
    'lib/__pycache__/deep/model.pyc': 'c',
    'steps.yaml': 's'
  })
  const options = { into: await scratch(t), alsoFrom: [await writeSet(await scratch(t), { 'own/worker.py': 'w' })] }
  const pack = async (...without: string[]): Promise<string> =>
    (await packDirectory(dir, { ...options, without: without.map((path) => join(dir, path)) })).file
  const program = { dir, command: ['python', 'train.py'], given: [], pipelineFile: join(dir, 'steps.yaml') }
  t.is(
    await digestOfCode(program, await pack('keys'), [join(dir, 'keys')]),
    await digestOfContent(await pack('keys', 'evaluate.py', 'tools/plot.py', 'lib/__pycache__', 'steps.yaml'))
  )
})
