import { execSync, spawnSync } from 'node:child_process'
import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { projectFolder } from '../../lease/environment/project/_project.ts'
import { lineEndingsAdvice } from './line-endings.ts'

for (const [name, text, command] of [
  ['t.sh', '#!/bin/sh\r\ntrue\r\n', './t.sh'],
  ['t.sh', 'set -e\r\ntrue\r\n', 'bash t.sh'],
  ['tool', '#!/usr/bin/env perl\r\n1;\r\n', 'true && ./tool']
] as const)
  test(`the advice makes \`${command}\` run`, (t) => {
    const cwd = projectFolder(t, { [name]: text })
    chmodSync(join(cwd, name), 0o755)
    const run = () => spawnSync(command, { cwd, shell: true, encoding: 'utf8' })
    const { status, stderr } = run()
    t.not(status, 0)
    const advice = () => lineEndingsAdvice(stderr.trim().split('\n').at(-1) ?? '', cwd, [command])
    execSync(advice()?.split('`')[1] ?? 'false')
    t.is(run().status, 0)
    t.is(advice(), undefined)
  })

test('CRLF in Python files and data is not blamed for other errors', (t) => {
  const dir = projectFolder(t, { 'a.py': '#!/usr/bin/env python\r\n1/0\r\n', 'rows.csv': 'a\r\n' })
  t.is(lineEndingsAdvice('ZeroDivisionError: division by zero', dir, ['python', 'a.py', 'rows.csv']), undefined)
})
