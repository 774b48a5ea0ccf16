import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'

const PROGRAM = `import _swarm_hooks, glob, os, pathlib, sys
searches = lambda at: glob.glob(at + "/**/*.jpg", recursive=True), os.walk, lambda at: pathlib.Path(at).rglob("*.jpg")
def count(search, folder):
    try: return len(list(search(folder)))
    except RuntimeError as error: return "refused" if "--isolation paths" in str(error) else error
for folder in sys.argv[1:]: print(*{count(search, folder) for search in searches})`

test("a search that would miss the job's files fails, and other searches work", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'searches-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const root = join(folder, 'swarm-0123456789')
  const other = join(folder, 'swarm-abcdef0123')
  mkdirSync(join(root, 'data/set'), { recursive: true })
  writeFileSync(join(root, 'data/set/a.jpg'), '')
  symlinkSync(dirname(import.meta.dirname), join(root, 'swarm'))
  const expected = {
    [`${root}/data/set`]: '1',
    'data/set': '1',
    '/data/set': 'refused',
    [`${other}/data/set`]: 'refused',
    [`${other}/data/absent`]: '0'
  }
  const env = { PYTHONPATH: join(root, 'swarm'), SWARM_ROOT: root }
  const { stdout } = await execa('python3', ['-SBc', PROGRAM, ...Object.keys(expected)], { cwd: root, env })
  t.deepEqual(stdout.split('\n'), Object.values(expected))
})
