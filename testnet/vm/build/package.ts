/** Builds Swarm's npm package as for a release. That modifies node_modules, so it runs in a copy of the repository. */
import { mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ROOT } from '../../../node/core/installation.ts'
import { printProgress, type Shell } from '../shell.ts'
import { cachedBuild } from './cache.ts'

/** The release from which the scenario `update` starts. */
export const RELEASE = { version: '0.9.0', commit: '91e840d97' }

/**
 * The paths that make up the cache key. A guest runs nothing else, so changing the docs or a scenario does not rebuild
 * the disk.
 */
const CACHE_KEY_PATHS = ['node', 'protocol', 'proto', 'scripts', 'package.json', 'package-lock.json']

/** `safe.directory` lets root read a clone that another user owns. */
const GIT = ['git', '-c', 'safe.directory=*', '-C', ROOT]

/** Packs the files that git tracks, including their uncommitted changes. */
export async function packCheckout(shell: Shell): Promise<string> {
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.com']
  const stashCommit = await shell.run([...GIT, ...identity, 'stash', 'create'])
  return await pack(shell, 'package', stashCommit || 'HEAD', 'this checkout')
}

export async function packRelease(shell: Shell): Promise<string> {
  return await pack(shell, 'released-package', RELEASE.commit, `release ${RELEASE.version}`)
}

async function pack(shell: Shell, name: string, commit: string, title: string): Promise<string> {
  const trees = await shell.run([...GIT, 'ls-tree', commit, ...CACHE_KEY_PATHS])
  const folder = await cachedBuild(name, [trees], async (folder) => {
    printProgress(`npm pack of ${title}`)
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
