/** Runs one AVA process, and prints its results line by line. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join, relative } from 'node:path'
import { createInterface } from 'node:readline'
import { ROOT } from '../root.ts'
import type { AvaRun } from './lanes.ts'
import type { SuiteName } from './suite.ts'
import { type FileResult, Tally } from './tally.ts'

/** @param root the directory with the files, and with the package.json that has AVA's settings */
export async function runAva({ suite, workers, flags }: AvaRun, root: string): Promise<FileResult[]> {
  const notes = mkdtempSync(join(tmpdir(), 'swarm-suite-'))
  const ended = join(notes, 'ended')
  const cli = join(ROOT, 'node_modules', 'ava', 'entrypoints', 'cli.js')
  const preload = ['--preserve-symlinks', '--import', new URL('ava-main.ts', import.meta.url).href]
  const heads = workers.flatMap(([head = '']) => head)
  const forWorkers = {
    TEST_FILES_ENDED: ended,
    TEST_FILES_TOGETHER: JSON.stringify(workers.filter(({ length }) => length > 1)),
    TEST_FILES_AT_ONCE: suite === 'unit' ? '6' : '1'
  }
  const tally = new Tally(workers, performance.now(), console.log)
  const child = spawn(process.execPath, [...preload, cli, '--tap', ...flags, ...heads], {
    cwd: root,
    env: { ...testEnvironment(suite), ...forWorkers },
    stdio: ['ignore', 'pipe', 'inherit']
  })
  const release = (): void => {
    child.kill()
    rmSync(notes, { recursive: true, force: true })
  }
  process.once('exit', release)
  try {
    const closed = once(child, 'close')
    for await (const line of createInterface({ input: child.stdout })) tally.read(line, performance.now())
    const [code, signal] = (await closed) as [number | null, NodeJS.Signals | null]
    return tally.end(signal ?? code ?? 1, readEnded(ended, root), performance.now())
  } finally {
    process.off('exit', release)
    release()
  }
}

/** ava-worker.ts notes a worker that ends by itself, and ava-main.ts one whose timeout it has reported. */
function readEnded(notes: string, root: string): Set<string> {
  const lines = existsSync(notes) ? readFileSync(notes, 'utf8').trimEnd().split('\n') : []
  return new Set(lines.map((file) => relative(root, file)))
}

/** The environment for tests. It leaves out the SWARM_* settings of the user, because they would change the results. */
function testEnvironment(suite: SuiteName): NodeJS.ProcessEnv {
  const mine = Object.entries(process.env).filter(([name]) => !name.startsWith('SWARM_'))
  const first = suite === 'unit' ? [join(import.meta.dirname, 'without-python')] : (pythonPath ??= findPython())
  return {
    ...Object.fromEntries(mine),
    // Unit tests fill many buffers, which takes less CPU time with large pages.
    ...(suite === 'unit' ? { GLIBC_TUNABLES: 'glibc.malloc.hugetlb=1' } : {}),
    NODE_COMPILE_CACHE: join(ROOT, 'node_modules', '.cache', 'node'),
    PATH: [...first, process.env['PATH']].join(delimiter)
  }
}

let pythonPath: string[] | undefined

/** Where Python itself is. Version managers such as pyenv have a shell script in its place, which starts several times slower. */
function findPython(): string[] {
  const python = spawnSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' })
  return python.status === 0 ? [dirname(python.stdout.trim())] : []
}
