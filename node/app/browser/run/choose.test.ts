import test from 'ava'
import { chooseFiles } from './choose.ts'

test('what `swarm run` leaves out is not uploaded', async (t) => {
  const contents: Record<string, string> = {
    'main.py': '',
    '.env': 'TOKEN=1',
    '.gitignore': 'data/\n*.log\n',
    'run.log': '',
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
  const { files, leftOut } = await chooseFiles(all)
  t.deepEqual(
    files.map(({ path }) => path),
    ['main.py', '.gitignore', 'pkg/.swarmignore', 'pkg/util.py', 'pkg/deep/y.py']
  )
  t.is(leftOut, 8)
})

test('ignore files and credentials are read in UTF-16 too', async (t) => {
  const utf16 = (path: string, text: string) => ({ path, file: new File([Buffer.from(text, 'utf16le')], path) })
  const requirements = utf16('requirements.txt', '\uFEFF--index-url https://ann:s3cret@example.org/simple\r\n')
  const chosen = await chooseFiles([utf16('.swarmignore', '\uFEFFa.csv\r\n'), utf16('a.csv', ''), requirements])
  t.like(chosen, { leftOut: 2, credentials: ['requirements.txt'] })
  await t.throwsAsync(chooseFiles([utf16('.swarmignore', 'a.csv\r\n')]), { message: /not UTF-8 text/ })
})
