import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { HOST_COMMAND } from './host-command.ts'

/** Another name, so that no installed Swarm is found. */
const COMMAND = HOST_COMMAND.replaceAll('swarm', 'mock-swarm')
const SET_PATH = 'export PATH="$HOME/tools:$PATH"\n'
const IF_INTERACTIVE = `case $- in *i*) ;; *) return;; esac\n${SET_PATH}`
const ACCOUNTS = [
  { shell: 'bash', file: '.profile', text: SET_PATH },
  { shell: 'bash', file: '.profile', text: `${SET_PATH}exec sh\n`, note: ' before an exec' },
  { shell: 'bash', file: '.profile', text: `exec sh\n${SET_PATH}`, note: ' after an exec', exitCode: 127 },
  { shell: 'bash', file: '.bashrc', text: IF_INTERACTIVE },
  { shell: 'zsh', file: '.zshrc', text: SET_PATH },
  { shell: 'zsh', file: '.profile', text: SET_PATH },
  { shell: 'tcsh', file: '.login', text: 'setenv PATH "$HOME/tools:$PATH"\n' },
  { shell: 'tcsh', file: '.profile', text: SET_PATH }
]

for (const { shell, file, text, note = '', exitCode = 7 } of ACCOUNTS) {
  const SHELL = `/bin/${shell}`
  const withShell = existsSync(SHELL) ? test : test.skip
  withShell(`the search for Swarm ends with ${exitCode} for a PATH in ${file}${note} [needs ${shell}]`, async (t) => {
    const HOME = await scratch(t)
    mkdirSync(join(HOME, 'tools'))
    writeFileSync(join(HOME, 'tools/mock-swarm'), '#!/bin/sh\nread code; exit $code\n', { mode: 0o755 })
    writeFileSync(join(HOME, file), text)
    // As under sshd, there is no terminal, and the input stays open.
    const env = { HOME, SHELL, PATH: '/usr/bin:/bin' }
    const child = spawn(SHELL, ['-c', COMMAND], { env, detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
    child.stdin.on('error', () => {}).write('7\n')
    t.deepEqual(await once(child, 'exit'), [exitCode, null])
  })
}
