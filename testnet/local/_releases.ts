/** The code of earlier releases, from the repository's history. */
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ExecutionContext } from 'ava'

const RELEASES = {
  '0.1.0': 'cff2485',
  '0.2.0': 'b63b89d5',
  '0.3.0': 'ce02738c',
  '0.4.0': '79889712',
  '0.5.0': 'ecfb8f60',
  '0.6.0': '894a05f0f'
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
  if (release < '0.3.0') addTableStub(dir)
  return join(dir, release < '0.3.0' ? 'node/cli/main.ts' : 'node/app/cli/main.ts')
}

/** The first releases import cli-table3, which this version does not install. No test reads their tables. */
function addTableStub(dir: string): void {
  // Below `node/`, so that a node of 0.2.0 also has it in its copy of the code.
  const folder = join(dir, 'node', 'node_modules', 'cli-table3')
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ type: 'module', exports: './index.js' }))
  writeFileSync(join(folder, 'index.js'), 'export default Array\n')
}
