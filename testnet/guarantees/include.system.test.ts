/** Included paths are ordinary files of the working directory, also if they travel as datasets. */
import { globSync, mkdirSync, readFileSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import ava from 'ava'
import { NEEDS, test } from '../rootless/_test.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { SANDBOXES } from './_columns.ts'
import { Network, type Placement, providersOf } from './_network.ts'

const TIMEOUT_MS = 600_000
const ROWS = SANDBOXES.map((sandbox): Placement => ({ workload: 'job', sandbox }))
const PROGRAM = `
import os
print('sees', sorted(os.listdir('big')), os.path.getsize('big/a.bin'), open('small/a').read(), open('linked/a').read())
for path in 'big/empty/new', 'small/new', 'linked/a':
    open(path, 'a').write('+')
`
const FILES = {
  '.gitignore': 'big\nsmall\nlinked\n',
  'main.py': PROGRAM,
  'small/a': 'one',
  '../disk/a': 'two',
  'big/a.bin': '',
  'big/secrets.json': '{}'
}

let network: Network

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(TIMEOUT_MS)
    network = new Network()
    await network.up(ROWS)
  })
  ava.after.always(async () => await network.down())
}

for (const row of ROWS)
  test(`${NEEDS} ${row.sandbox}: included paths are in place, and what is written there returns`, async (t) => {
    t.timeout(TIMEOUT_MS)
    // A provider's second job would see it if the first had written to the cache.
    for (const name of [`${row.sandbox}-1`, `${row.sandbox}-2`].slice(
      0,
      ['userns', 'process'].includes(row.sandbox) ? 2 : 1
    )) {
      const dir = network.folderOf(name)
      const sizeBytes = (name === 'full-1' ? 513 : 65) << 20
      for (const [path, text] of Object.entries(FILES)) {
        mkdirSync(dirname(join(dir, path)), { recursive: true })
        writeFileSync(join(dir, path), text)
      }
      mkdirSync(join(dir, 'big/empty'))
      truncateSync(join(dir, 'big/a.bin'), sizeBytes)
      symlinkSync('../disk', join(dir, 'linked'))
      const flags = ['--include=big', '--include=small', '--include=linked']
      await network.start(row, { name, command: 'python3 main.py', fields: { ray: 'none' } }, flags)
      const { job, output } = await network.until(async () =>
        (await network.jobs(name)).find(({ phase }) => phase === 'ended')
      )
      t.is(/sees.*/.exec(await network.log(job))?.[0], `sees ['a.bin', 'empty'] ${sizeBytes} one two`)
      const cwd = join(output, providersOf(row)[0])
      const results = globSync('**/{new,a,a.bin}', { cwd }).sort()
      t.deepEqual(results, ['big/empty/new', 'linked/a', 'small/new'])
      t.is(readFileSync(join(cwd, 'linked/a'), 'utf8'), 'two+')
    }
  })
