/** Makes Swarm's npm package as for a release. That changes node_modules, so it happens in a copy of the repository. */
import { mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ROOT } from '../../../node/core/installation.ts'
import { say, type Shell } from '../shell.ts'
import { cached } from './cache.ts'

/** The release from which the scenario `update` starts. */
export const RELEASE = { version: '0.3.0', commit: 'ce02738c' }

/** A guest runs nothing else, so a change of the docs or of a scenario needs no new disk. */
const PACKED = ['node', 'protocol', 'proto', 'scripts', 'package.json', 'package-lock.json']

/** Root may read the clone of another user. */
const GIT = ['git', '-c', 'safe.directory=*', '-C', ROOT]

/** The files that git tracks, with their uncommitted changes. */
export async function packCheckout(shell: Shell): Promise<string> {
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.com']
  const changed = await shell.run([...GIT, ...identity, 'stash', 'create'])
  return await pack(shell, 'package', changed || 'HEAD', 'this checkout')
}

export async function packRelease(shell: Shell): Promise<string> {
  return await pack(shell, 'released-package', RELEASE.commit, `release ${RELEASE.version}`)
}

async function pack(shell: Shell, name: string, commit: string, title: string): Promise<string> {
  const trees = await shell.run([...GIT, 'ls-tree', commit, ...PACKED])
  const folder = await cached(name, [trees], async (folder) => {
    say(`npm pack of ${title}`)
    const source = join(folder, 'source')
    const archive = join(folder, 'source.tar')
    mkdirSync(source)
    await shell.run([...GIT, 'archive', '--output', archive, commit])
    await shell.run(['tar', '-xf', archive, '-C', source])
    const options = { cwd: source, env: { PATH: `${dirname(process.execPath)}:${process.env['PATH']}` } }
    await shell.run(['npm', 'ci', '--prefer-offline', '--ignore-scripts'], options)
    await shell.run(['npm', 'pack', '--ignore-scripts=false', '--loglevel=warn'], options)
    const file = readdirSync(source).find((name) => name.endsWith('.tgz')) ?? ''
    renameSync(join(source, file), join(folder, 'swarm.tgz'))
    for (const path of [source, archive]) rmSync(path, { recursive: true })
  })
  return join(folder, 'swarm.tgz')
}
