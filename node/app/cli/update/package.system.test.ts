import { execFileSync, execSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { preparePackage } from './package.ts'

/** Packs a package that has only a changelog. */
function pack(folder: string, version: string, name = 'swarm'): string {
  const source = join(folder, version)
  mkdirSync(source)
  writeFileSync(join(source, 'package.json'), JSON.stringify({ name, version }))
  writeFileSync(join(source, 'CHANGELOG.md'), `## ${version}`)
  execFileSync('npm', ['pack', '--offline', '--silent', '--pack-destination', folder], { cwd: source })
  return join(folder, `${name}-${version}.tgz`)
}

test('a package that was installed globally is replaced by the one in a file, and one of a project is left alone', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-update-'))
  t.teardown(() => rmSync(folder, { recursive: true, force: true }))
  const root = join(folder, 'prefix', 'lib', 'node_modules', 'swarm')
  const first = pack(folder, '0.1.0')
  const second = pack(folder, '0.2.0')
  execFileSync('npm', ['install', '--offline', '--silent', '--global', '--prefix', join(folder, 'prefix'), first])
  const prepared = await preparePackage(root, second)
  t.is(prepared.changelog, '## 0.2.0')
  for (const { changelogCommand } of [prepared, await preparePackage(root, join(folder, '0.2.0'))])
    t.is(execSync(changelogCommand, { encoding: 'utf8' }), '## 0.2.0')
  t.like(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')), { version: '0.1.0' })
  await prepared.install()
  t.like(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')), { version: '0.2.0' })
  await t.throwsAsync(preparePackage(root, undefined), { code: 'ERR_USAGE', message: /from a package file/ })
  await t.throwsAsync(preparePackage(root, join(folder, 'none.tgz')), {
    code: 'ERR_USAGE',
    message: /there is no file/
  })
  await t.throwsAsync(preparePackage(root, pack(folder, '0.3.0', 'other')), { message: /is not a Swarm package/ })
  writeFileSync(first, readFileSync(first).subarray(0, 60))
  await t.throwsAsync(preparePackage(root, first), { code: 'ERR_USAGE' })
  const inProject = join(folder, 'project', 'node_modules', 'swarm')
  const error = await t.throwsAsync(preparePackage(inProject, second), { code: 'ERR_UPDATE_SOURCE' })
  t.regex((error as Error & { hint: string }).hint, /cd .*project && npm install .*swarm-0\.2\.0\.tgz/)
})
