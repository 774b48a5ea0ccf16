import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { matchInputPattern } from './patterns.ts'

test('wildcards follow links to directories as in a shell, and what is skipped gets a warning', async (t) => {
  const top = mkdtempSync(join(tmpdir(), 'swarm-patterns-'))
  t.teardown(() => rmSync(top, { recursive: true }))
  const from = join(top, 'project')
  for (const name of ['project/data/a/1.wav', 'project/data/a/sub/2.wav', 'disk/3.wav', 'disk/sub/4.wav']) {
    mkdirSync(dirname(join(top, name)), { recursive: true })
    writeFileSync(join(top, name), '')
  }
  symlinkSync('../../disk', join(from, 'data/b'))
  symlinkSync('data', join(from, 'all'))
  const warnings: string[] = []
  const place = { from, warn: (warning: string) => void warnings.push(warning) }
  const patterns = ['data/*/*.wav', '*/*/*.wav', 'all/[ab]/sub/*', 'data/*/3.wav', 'data/*/**/*.wav', 'all/a/**/*.wav']
  for (const pattern of [...patterns, `${from}/data/*/*.wav`, '../project/data/a*/*.wav', '{all/a,data/b}/*.wav']) {
    const { stdout } = await execa('bash', ['-O', 'globstar', '-c', `printf '%s\\n' ${pattern}`], { cwd: from })
    t.deepEqual((await matchInputPattern(pattern, place)).names, stdout.split('\n').sort(), pattern)
  }
  t.deepEqual(warnings, [])
  await matchInputPattern('data/**/*.wav', place)
  t.regex(String(warnings), /does not follow links: to include them, add 'data\/b\/\*\*\/\*\.wav'$/)
  warnings.length = 0
  for (const pattern of ['data/a/*.{wav,mp3}', 'data/{a,c}/*.wav']) await matchInputPattern(pattern, place)
  t.deepEqual(warnings, ["'data/{a,c}/*.wav' names data/c, which does not exist: check its name"])
})
