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

// Each running AVA process has an exit listener, and their number grows with the cores.
process.setMaxListeners(0)

/** @param root the directory that contains the test files and the package.json with AVA's settings */
export async function runAva({ suite, files, flags }: AvaRun, root: string): Promise<FileResult[]> {
  const tempDir = mkdtempSync(join(tmpdir(), 'swarm-suite-'))
  const endedFile = join(tempDir, 'ended')
  const cli = join(ROOT, 'node_modules', 'ava', 'entrypoints', 'cli.js')
  const preload = ['--preserve-symlinks', '--import', new URL('ava-main.ts', import.meta.url).href]
  const workerEnv = {
    TEST_FILES_ENDED: endedFile,
    TEST_FILES_TOGETHER: JSON.stringify(files),
    TEST_FILES_AT_ONCE: suite === 'unit' ? '6' : '1'
  }
  const tally = new Tally(files, performance.now(), console.log)
  const child = spawn(process.execPath, [...preload, cli, '--tap', ...flags, ...files.slice(0, 1)], {
    cwd: root,
    env: { ...testEnvironment(suite), ...workerEnv },
    stdio: ['ignore', 'pipe', 'inherit']
  })
  const cleanUp = (): void => {
    child.kill()
    rmSync(tempDir, { recursive: true, force: true })
  }
  process.once('exit', cleanUp)
  try {
    const closed = once(child, 'close')
    for await (const line of createInterface({ input: child.stdout })) tally.read(line, performance.now())
    const [code, signal] = (await closed) as [number | null, NodeJS.Signals | null]
    return tally.end(signal ?? code ?? 1, readEnded(endedFile, root), performance.now())
  } finally {
    process.off('exit', cleanUp)
    cleanUp()
  }
}

/**
 * Reads which workers are accounted for: ava-worker.ts records those that exit normally, and ava-main.ts those whose
 * timeout it reported.
 */
function readEnded(endedFile: string, root: string): Set<string> {
  const lines = existsSync(endedFile) ? readFileSync(endedFile, 'utf8').trimEnd().split('\n') : []
  return new Set(lines.map((file) => relative(root, file)))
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
