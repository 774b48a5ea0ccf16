import { mkdtempSync, rmSync, utimesSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { checkUnclaimed, claim } from './shared-folder.ts'

test('a second machine cannot use a data directory until the first has stopped or fallen silent', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-shared-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const release = await claim(dir, 'gpu1')
  await t.throwsAsync(checkUnclaimed(dir, 'gpu2'), { message: /machine gpu1.*XDG_DATA_HOME/ })
  await t.notThrowsAsync(checkUnclaimed(dir, 'gpu1'), 'the same machine after a crash')
  await release()
  await t.notThrowsAsync(checkUnclaimed(dir, 'gpu2'))
  t.teardown(await claim(dir, 'gpu1'))
  utimesSync(join(dir, 'host', 'machine'), 1, 1)
  await t.notThrowsAsync(checkUnclaimed(dir, 'gpu2'))
})
