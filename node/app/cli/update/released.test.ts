/** A user of a release reads this changelog through that release's `swarm update`, which cannot be changed any more. */
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { join } from 'node:path'
import test from 'ava'
import { INSTALLED_IN } from '../../../core/installation.ts'

const changelog = readFileSync(join(INSTALLED_IN, 'CHANGELOG.md'), 'utf8')
const releases = [...changelog.matchAll(/^## (\S+) \(.*commit `(\w+)`\)$/gm)]

for (const { 1: version, 2: commit, index } of releases.slice(0, 2)) {
  const hasCommit = spawnSync('git', ['-C', INSTALLED_IN, 'cat-file', '-e', `${commit}^{commit}`]).status === 0
  const withHistory = hasCommit ? test : test.skip
  const show = (path: string): string =>
    execFileSync('git', ['-C', INSTALLED_IN, 'show', `${commit}:${path}`], { encoding: 'utf8' })

  withHistory(`the command of ${version} prints only the entries of later releases, and no heading`, async (t) => {
    const source = stripTypeScriptTypes(show('node/app/cli/update/changes.ts'))
    const released = (await import(
      `data:text/javascript,${encodeURIComponent(source)}`
    )) as typeof import('./changes.ts')
    const laterPart = changelog.slice(0, index)
    t.deepEqual(
      released
        .newEntries(show('CHANGELOG.md'), changelog)
        .filter(({ release, text }) => !laterPart.includes(`## ${release}\n`) || text.startsWith('#')),
      []
    )
  })
}
