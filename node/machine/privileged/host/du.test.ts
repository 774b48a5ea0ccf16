import { randomBytes } from 'node:crypto'
import { linkSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import ava from 'ava'
import { runUnchecked } from './command.ts'
import { du, duOfFound } from './du.ts'

const test = process.platform === 'linux' ? ava : ava.skip

/** Runs tools as usual, except that the named ones die from a signal. */
function crashing(...names: string[]): typeof runUnchecked {
  const replace = (arg: string): string[] => (names.includes(arg) ? ['sh', '-c', 'kill -KILL $$', 'sh'] : [arg])
  return async (argv) => await runUnchecked(argv.flatMap(replace) as typeof argv)
}

test('[needs Linux] a folder has the same size if du crashes', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-du-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  mkdirSync(join(dir, 'a/b'), { recursive: true })
  writeFileSync(join(dir, 'a/b/model'), randomBytes(1 << 20), { flush: true })
  linkSync(join(dir, 'a/b/model'), join(dir, 'second\nname'))
  symlinkSync('/usr', join(dir, 'link'))
  const kib = await du([dir], 'kib')
  t.true(kib >= 1024 && kib < 2048, String(kib))
  // `find` rounds each file up.
  t.true(Math.abs((await du([dir], 'kib', crashing('du'))) - kib) <= 5)
  t.is(await duOfFound(['find', dir, '-maxdepth', '0']), kib)
  t.true(Math.abs((await duOfFound(['find', dir, '-maxdepth', '0'], crashing('du'))) - kib) <= 5)
  t.is(await du([dir], 'inodes'), 5)
  t.is(await du([dir], 'inodes', crashing('du')), 5)
})

test('[needs Linux] a folder that no tool can measure does not count as empty', async (t) => {
  await t.throwsAsync(du(['/data'], 'kib', crashing('du', 'find')), { message: /cannot measure \/data/ })
})
