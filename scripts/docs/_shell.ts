/** Runs commands of the manual as a reader would type them. */
import { type ChildProcess, spawn } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import type { ExecutionContext } from 'ava'
import { inTerminal } from '../../node/app/terminal/_terminal.ts'
import { shellWord } from '../../node/core/text/shell-word.ts'
import { Running } from '../../testnet/local/_running.ts'
import { inNamespace, testnetEnvironment } from '../../testnet/local/process.ts'
import { ROOT } from '../root.ts'

/**
 * Makes a folder in which the manual's commands work. Its paths lead to this clone, and results stay in the folder.
 * `bin/sudo` only runs its command, since the tests are root already.
 */
export function clone(t: ExecutionContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-readme-'))
  t.teardown(() => rmSync(folder, { recursive: true, force: true }))
  for (const name of ['scripts', 'testnet', 'package.json', 'node_modules'])
    symlinkSync(join(ROOT, name), join(folder, name))
  mkdirSync(join(folder, 'bin'))
  writeFileSync(join(folder, 'bin', 'sudo'), '#!/bin/sh\nexec "$@"\n')
  chmodSync(join(folder, 'bin', 'sudo'), 0o755)
  return folder
}

/** Gives each `swarm run` in these commands a terminal, where it prints less than into a log. */
export function withTerminal(commands: string): string {
  const terminal = inTerminal([]).map(shellWord).join(' ')
  return commands.replaceAll(/^swarm run /gm, (start) => `${terminal} ${start}`)
}

/** What stays on the screen: the text without colours and without progress lines that were erased. */
export function onScreen(output: string): string {
  return output
    .split(/\r?\n/)
    .map((line) => stripVTControlCharacters(line.slice(line.lastIndexOf('\r') + 1)))
    .join('\n')
}

/** Runs commands in a shell, which has a process group of its own. */
export function shell(
  cwd: string,
  lines: string[],
  env: Record<string, string>,
  namespace?: string
): Running & { child: ChildProcess } {
  const argv = ['sh', '-ec', lines.join('\n')]
  const [file = '', ...args] = namespace === undefined ? argv : inNamespace(namespace, argv)
  const PATH = `${join(cwd, 'bin')}:${process.env['PATH']}`
  return new Running(
    spawn(file, args, {
      cwd,
      env: testnetEnvironment({ ...env, PATH }),
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true
    })
  )
}
