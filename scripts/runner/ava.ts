/** Runs one AVA process, and prints its results line by line. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { delimiter, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'
import { ROOT } from '../root.ts'
import type { AvaRun } from './lanes.ts'
import type { SuiteName } from './suite.ts'
import { type FileResult, Tally } from './tally.ts'
import { makeTempDir, removeUnlessUsed } from './temp-dir.ts'

/** How long AVA's output may stay open after its exit. Only a process that a test has left running keeps it open. */
const CLOSE_TIMEOUT_MS = 5_000

// Each running AVA process has an exit listener, and their number grows with the cores.
process.setMaxListeners(0)

/** @param root the directory that contains the test files and the package.json with AVA's settings */
export async function runAva({ suite, files, flags }: AvaRun, root: string): Promise<FileResult[]> {
  const tempDir = makeTempDir()
  const cli = join(ROOT, 'node_modules', 'ava', 'entrypoints', 'cli.js')
  const preload = ['--preserve-symlinks', '--import', new URL('ava-main.ts', import.meta.url).href]
  const workerEnv = {
    TMPDIR: tempDir,
    TEST_FILES_TOGETHER: JSON.stringify(files),
    TEST_FILES_AT_ONCE: suite === 'unit' ? '6' : '1'
  }
  const tally = new Tally(files, performance.now(), console.log)
  const child = spawn(process.execPath, [...preload, cli, '--tap', ...flags, ...files.slice(0, 1)], {
    cwd: root,
    env: { ...testEnvironment(suite), ...workerEnv },
    stdio: ['ignore', 'pipe', 'pipe']
  })
  createInterface({ input: child.stdout }).on('line', (line) => tally.read(line, performance.now()))
  // What tests print themselves includes the errors that they provoke, so it is shown only after a failure.
  const printed: string[] = []
  createInterface({ input: child.stderr }).on('line', (line) => printed.push(`    ${line}`))

  const interrupt = (): void => {
    child.kill()
    removeUnlessUsed(tempDir)
  }
  process.once('exit', interrupt)
  const closed = new Promise<boolean>((resolve) => child.once('close', () => resolve(true)))
  const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null]
  process.off('exit', interrupt)
  if (!(await Promise.race([closed, setTimeout(CLOSE_TIMEOUT_MS, false, { ref: false })]))) {
    tally.failWorker('left a process running')
    child.stdout.destroy()
    child.stderr.destroy()
  }
  const leftovers = removeUnlessUsed(tempDir)
  if (leftovers.length > 0) tally.failWorker(`left files in ${tempDir}`, leftovers)

  const results = tally.end(signal ?? code ?? 1, performance.now())
  if (printed.length > 0 && (results.some(({ ok }) => !ok) || process.env['SHOW_OUTPUT'] !== undefined))
    console.log([`  output of ${tally.workerName}:`, ...printed].join('\n'))
  return results
}

/** The environment for tests. It omits the user's SWARM_* settings, which would change the results. */
function testEnvironment(suite: SuiteName): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('SWARM_'))
  const pathPrefix = suite === 'unit' ? [join(import.meta.dirname, 'without-python')] : (pythonPath ??= findPython())
  return {
    ...Object.fromEntries(inherited),
    // Unit tests fill many buffers, which takes less CPU time with huge pages.
    ...(suite === 'unit' ? { GLIBC_TUNABLES: 'glibc.malloc.hugetlb=1' } : {}),
    NODE_COMPILE_CACHE: join(ROOT, 'node_modules', '.cache', 'node'),
    PATH: [...pathPrefix, process.env['PATH']].join(delimiter)
  }
}

let pythonPath: string[] | undefined

/**
 * The directory of the real Python executable. Version managers such as pyenv put a shell shim on the PATH, which
 * starts several times slower.
 */
function findPython(): string[] {
  const python = spawnSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' })
  return python.status === 0 ? [dirname(python.stdout.trim())] : []
}
