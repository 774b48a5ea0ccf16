import test from 'ava'
import { chooseFiles } from './choose.ts'

test('what `swarm run` leaves out is not uploaded', async (t) => {
  const contents: Record<string, string> = {
    'main.py': '',
    '.env': 'TOKEN=1',
    '.gitignore': 'data/\n*.log\n',
    'run.log': '',
    'logs/old.log': '',
    'data/huge.bin': '',
    'data/.gitignore': '!huge.bin',
    'pkg/.swarmignore': 'cache\n',
    'pkg/util.py': '',
    'pkg/cache/a': '',
    'pkg/.venv/pyvenv.cfg': '',
    'pkg/.venv/bin/python': '',
    'pkg/deep/x.log': '',
    'pkg/deep/y.py': ''
  }
  const all = Object.entries(contents).map(([path, text]) => ({ path, file: new File([text], path) }))
  const { files, ignored, emptyFolders } = await chooseFiles({ files: all, folders: ['out', 'out/a', 'data/b'] })
  t.deepEqual(
    files.map(({ path }) => path),
    ['main.py', '.gitignore', 'pkg/.swarmignore', 'pkg/util.py', 'pkg/deep/y.py']
  )
  t.deepEqual(ignored, ['data/', 'pkg/cache/', 'pkg/.venv/', 'run.log', 'logs/old.log', 'pkg/deep/x.log'])
  t.deepEqual(emptyFolders, ['logs', 'out/a'])
})

test('ignore files and credentials are read in UTF-16 too', async (t) => {
  const utf16 = (path: string, text: string) => ({ path, file: new File([Buffer.from(text, 'utf16le')], path) })
  const requirements = utf16('requirements.txt', '\uFEFF--index-url https://ann:s3cret@example.org/simple\r\n')
  const chosen = await chooseFiles({
    files: [utf16('.swarmignore', '\uFEFFa.csv\r\n'), utf16('a.csv', ''), requirements]
  })
  t.like(chosen, { ignored: ['a.csv'], credentials: ['requirements.txt'] })
  await t.throwsAsync(chooseFiles({ files: [utf16('.swarmignore', 'a.csv\r\n')] }), { message: /not UTF-8 text/ })
})
