import { execFileSync } from 'node:child_process'
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { probePython } from '../environment/python.ts'
import { COMPILE_PROGRAM, readCompilerReport } from './compiler.ts'

const ENVIRONMENT = { pythonMinor: '3.11', basePrefix: '/usr' }

// Not the first `python3` itself, which may be a script that needs a PATH.
const python = (await probePython('python3'))?.executable ?? ''

/** Runs the program where this script is the only C compiler. */
function compileWith(gcc: string | undefined): string {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-compiler-'))
  try {
    if (gcc !== undefined) {
      writeFileSync(join(folder, 'gcc'), `#!/bin/sh\n${gcc}\n`)
      chmodSync(join(folder, 'gcc'), 0o755)
    }
    return execFileSync(python, ['-I', '-c', COMPILE_PROGRAM], { env: { PATH: folder }, encoding: 'utf8' })
  } finally {
    rmSync(folder, { recursive: true })
  }
}

test('a machine without a compiler, or with one that has no headers, is told what to install', (t) => {
  t.like(readCompilerReport(compileWith(undefined), ENVIRONMENT), {
    problem: 'no C compiler works here',
    fix: 'apt-get install g++'
  })
  const broken = compileWith('echo "compiled.c:3:10: fatal error: stdio.h: No such file or directory" >&2; exit 1')
  const { problem, fix } = readCompilerReport(broken, ENVIRONMENT)
  // Without the headers of Python that is found out first.
  t.regex(`${problem}: ${fix}`, /stdio\.h.*install g\+\+|headers of Python 3\.11.*install python3\.11-dev/)
})

test('missing headers of a Python are installed with its package, if it is the system’s', (t) => {
  const output = '{"missing": "python-headers", "text": "/usr/include/python3.11"}'
  t.is(readCompilerReport(output, ENVIRONMENT).fix, 'apt-get install python3.11-dev')
  t.notRegex(readCompilerReport(output, { ...ENVIRONMENT, basePrefix: '/opt/python' }).fix, /apt-get/)
})

test('a compiler whose test was killed is told as one that does not work', (t) => {
  t.is(readCompilerReport('', ENVIRONMENT).problem, 'no C compiler works here (its test did not end)')
})
