import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { withScanCache } from '../../core/disk/scan-cache.ts'
import { readCommand } from './command.ts'
import { listCode } from './listing.ts'

function project(t: ExecutionContext, files: Record<string, string>): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-command-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  for (const [path, text] of Object.entries({ 'a.py': 'pass', 'b.py': 'pass', ...files })) {
    mkdirSync(dirname(join(dir, path)), { recursive: true })
    writeFileSync(join(dir, path), text)
  }
  return dir
}

const MAKEFILES: Array<[line: string, makefile: string, programs: string[]]> = [
  ['make b', 'a:\n\tpython a.py\nb:\n\tpython b.py', ['b.py']],
  ['make', '.DEFAULT_GOAL := b\na:\n\tpython a.py\nb: ; python b.py', ['b.py']],
  ['make', 'NAME ?= a\nNAME ?= b\nall:\n\tpython \\\r\n  $(NAME).py\r\n', ['a.py']],
  ['make NAME=b', 'NAME := a\nFILE := $(NAME).py\nall:\n\tpython $(FILE)', ['b.py']],
  ['make a b', 'a b:\n\tpython $@.py', ['a.py', 'b.py']],
  ['make', 'model: b.py a.py\n\tpython $<', ['b.py']],
  ['make -C sub', '', ['sub/c.py']],
  ['make sub', '.PHONY: sub\nsub:\n\tcd sub && $(MAKE)', ['sub/c.py']],
  // These may or may not run.
  ['make', 'all: b.py\n\tpython a.py\nb.py:\n\tpython sub/c.py', ['a.py']],
  ['make', 'all:\nifdef FAST\n\tpython a.py\nendif\n\tpython b.py', ['b.py']],
  ['make', 'FILE = a.py\nifeq ($(X),1)\nFILE = b.py\nendif\nall:\n\tpython $(FILE)', []],
  // These never end.
  ['make', 'A = $(B) $(B)\nB = $(A) $(A)\nall: all\n\t$(A)\n\t$(MAKE)', []]
]

test('only the recipes that make runs for certain are read', (t) => {
  for (const [line, Makefile, expected] of MAKEFILES) {
    const dir = project(t, { Makefile, 'sub/Makefile': 'c:\n\tpython c.py', 'sub/c.py': 'pass' })
    const { programs, startsUnseen } = readCommand(line.split(' '), dir)
    t.deepEqual([...programs].map((path) => relative(dir, path)).sort(), expected, Makefile)
    t.true(startsUnseen)
  }
})

test('nothing in a Makefile is executed', (t) => {
  const dir = project(t, { Makefile: 'A := $(shell touch ran)\nB != touch ran\nall:\n\t+touch ran' })
  readCommand(['make'], dir)
  t.false(existsSync(join(dir, 'ran')))
})

test('the reader says whether it saw all that a command runs', (t) => {
  const dir = project(t, {
    'plain.sh': 'mkdir out\npython a.py',
    'computed.sh': 'python "$1.py"',
    'loop.sh': 'sh loop.sh'
  })
  const startsUnseen = (script: string): boolean => readCommand(['sh', script, 'x'.repeat(5000)], dir).startsUnseen
  t.deepEqual(['plain.sh', 'computed.sh', 'loop.sh'].map(startsUnseen), [false, true, false])
})

test('a submission lists the code once, and the next one sees new files', async (t) => {
  const dir = project(t, { 'data.csv': '' })
  await withScanCache(async () => {
    t.deepEqual(await listCode(dir), ['a.py', 'b.py'])
    writeFileSync(join(dir, 'c.py'), '')
    t.deepEqual(await listCode(dir), ['a.py', 'b.py'])
  })
  t.deepEqual(await withScanCache(async () => await listCode(dir)), ['a.py', 'b.py', 'c.py'])
})
