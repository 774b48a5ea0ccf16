/** For tests: a project as people have it in a folder. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { FoundProject } from './packages.ts'

/** A folder with these files, which the end of the test removes. */
export function projectFolder(t: ExecutionContext, files: Record<string, string | Buffer>): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-project-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  writeFiles(dir, files)
  return dir
}

export function writeFiles(dir: string, files: Record<string, string | Buffer>): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true })
    writeFileSync(join(dir, name), content)
  }
}

/** The requirements that providers get, without comments and without the constraints that keep packages out. */
export function linesIn({ packages }: FoundProject): string[] {
  return (packages?.text ?? '').split('\n').filter((line) => !/^(#|$)|<0$/.test(line))
}
