import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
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
  ['make', 'FILE = a.py\nifdef X\n\tFILE = b.py\nendif\nFILE ?= a.py\nall:\n\tpython $(FILE)', []],
  // These never end.
  ['make ab', 'a%: a%b\n\ttrue', []],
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

const TWO_GOALS = { Makefile: 'first:\n\tpython a.py $(ARGS)\nsecond:\n\tpython b.py' }
const inBin = (text: string): [string[], Record<string, string>] => [['bash', 'bin/run.sh'], { 'bin/run.sh': text }]
const RUNS: Array<[command: string[], files: Record<string, string>]> = [
  [['make', 'ARGS=-f second'], {}],
  [['make'], { Makefile: '.hidden:\n\tpython a.py\n.out/model:\n\tpython b.py\nlast:\n\tpython a.py' }],
  [['make', 'run-b'], { Makefile: 'run-%:\n\tpython $*.py' }],
  [['make'], { Makefile: 'FILE = a.py\nall: FILE = b.py\nall: inner\ninner:\n\tpython $(FILE)' }],
  [['make'], { Makefile: 'sub: rows\n\tpython a.py\nrows:\n\tpython b.py' }],
  [['make'], { Makefile: 'all:\n\tcd sub && python a.py\n\t$(MAKE) next\nnext:\n\tpython b.py' }],
  [['make'], { Makefile: 'all:\n\tcp a.py copy\n\tchmod +x go.sh\n\t./go.sh', 'go.sh': 'python b.py' }],
  [['python', 'b.py', '--color', 'black', 'make', 'a.py'], {}],
  inBin('make > log 2>&1'),
  inBin('make -j$(getconf _NPROCESSORS_ONLN)'),
  inBin('make -j "$(nproc)" ARGS="--name second"'),
  inBin('make \\\n  second # not first'),
  inBin('echo "first run make"; sh -c "make second"'),
  inBin('make; make -C sub'),
  inBin('(cd sub && make)\nmake second'),
  inBin('pushd sub\npopd\nmake second'),
  inBin('cd "$(dirname "$0")/../sub"\nmake'),
  inBin('HERE="$(cd "$(dirname "$BASH_SOURCE")" && pwd)"\ncd "$HERE/.."\nmake'),
  inBin('ROOT=$PWD\ncd $ROOT/sub\nCONFIG=../b.py python a.py')
]

const withMake = existsSync('/usr/bin/make') ? test : test.skip

withMake('[needs make] the reader finds the programs that the real shell and make start', (t) => {
  for (const [command, files] of RUNS) {
    const sub = { 'sub/a.py': 'pass', 'sub/Makefile': 'first:\n\tpython a.py $(ARGS)' }
    const python = '#!/bin/sh\nrealpath --relative-to="$TOP" "$1" >> "$TOP/started"'
    const dir = project(t, { ...TWO_GOALS, ...sub, ...files, 'tools/python': python })
    chmodSync(join(dir, 'tools/python'), 0o755)
    const found = Array.from(readCommand(command, dir).programs, (path) => relative(dir, path))
    execFileSync('env', command, { cwd: dir, env: { PATH: `${dir}/tools:/usr/bin:/bin`, TOP: dir }, stdio: 'ignore' })
    const started = readFileSync(join(dir, 'started'), 'utf8').trim().split('\n')
    t.deepEqual(found.sort(), started.sort(), JSON.stringify([command, files]))
  }
})

test('a module is a program, whatever launches it and wherever the command starts', (t) => {
  const root = project(t, { 'lab/src/net/train.py': 'pass', 'lab/tool/__main__.py': 'pass' })
  const programs = (line: string): string[] =>
    Array.from(readCommand(['sh', '-c', line], join(root, 'lab'), root).programs, (path) => relative(root, path))
  t.deepEqual(programs('torchrun --nproc-per-node 2 \\\n  -m net.train'), ['lab/src/net/train.py'])
  t.deepEqual(programs('uv run python -um tool'), ['lab/tool/__main__.py'])
  t.deepEqual(programs('cd /work && python -m torch.distributed.run -m a'), ['a.py'])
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
