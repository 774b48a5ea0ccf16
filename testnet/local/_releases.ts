/** The code of earlier releases, from the repository's history. */
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ExecutionContext } from 'ava'

const RELEASES = {
  '0.1.0': 'cff2485',
  '0.2.0': 'b63b89d5',
  '0.3.0': 'ce02738c',
  '0.4.0': '79889712',
  '0.5.0': 'ecfb8f60'
}
export type Release = keyof typeof RELEASES
const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url))
export const missingCommits = Object.values(RELEASES).filter(
  (commit) => spawnSync('git', ['-C', REPOSITORY, 'cat-file', '-e', `${commit}^{commit}`]).status !== 0
)

/** Unpacks a release, and returns its entry point. It uses the packages of this version. */
export function unpackRelease(t: ExecutionContext, release: Release): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-release-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  chmodSync(dir, 0o755)
  const parts = ['node', 'protocol', 'proto', 'scripts', 'package.json']
  const input = execFileSync('git', ['-C', REPOSITORY, 'archive', RELEASES[release], ...parts], { maxBuffer: 2 ** 28 })
  execFileSync('tar', ['-x', '-C', dir], { input })
  symlinkSync(join(REPOSITORY, 'node_modules'), join(dir, 'node_modules'))
  return join(dir, release < '0.3.0' ? 'node/cli/main.ts' : 'node/app/cli/main.ts')
}
