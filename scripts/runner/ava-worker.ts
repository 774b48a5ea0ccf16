/**
 * AVA loads this file into each worker, before the test file. It does two things:
 * - It fails and stops a worker that goes on after its tests have ended. AVA would wait for its timeout of minutes.
 * - It loads the other test files that share this worker according to TEST_FILES_TOGETHER (see lanes.ts). AVA would
 *   start all their tests at once, and timers would then fire seconds late, so only TEST_FILES_AT_ONCE files run at a
 *   time.
 */
import { relative } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { ExecutionContext } from 'ava'

/** AVA's `test` function with its properties, such as `test.serial`. */
type Test = ((...args: unknown[]) => unknown) & { meta: { file: string } }
type Body = (t: ExecutionContext, ...args: unknown[]) => unknown

// AVA's internal state, which supplies the `test` function that test files import. AVA attributes all tests to the
// worker's first file.
const state = new URL('../lib/worker/state.js', import.meta.resolve('ava'))
const { refs, completionHandlers } = (await import(state.href)) as {
  refs: { runnerChain: Test }
  /** What `registerCompletionHandler` adds to. Importing that function here would fix `test` before it is wrapped. */
  completionHandlers: Array<() => void>
}
const test = refs.runnerChain
const firstFile = relative('.', fileURLToPath(test.meta.file))

/** How long a worker may take to close its sockets and processes, also on a busy machine. */
const EXIT_TIMEOUT_MS = 10_000
// Tests may replace the global one with a fake clock's.
const { setTimeout } = globalThis
completionHandlers.push(() => {
  setTimeout(() => {
    const resources = [...new Set(process.getActiveResourcesInfo())].join(', ')
    throw new Error(`stopped ${EXIT_TIMEOUT_MS / 1000} s after the last test of this worker; still open: ${resources}`)
  }, EXIT_TIMEOUT_MS).unref()
})

const workerFiles = JSON.parse(process.env['TEST_FILES_TOGETHER'] ?? '[]') as string[]
if (workerFiles.length > 1 && workerFiles[0] === firstFile)
  await declareAll(workerFiles, Number(process.env['TEST_FILES_AT_ONCE']))

async function declareAll(files: string[], maxConcurrentFiles: number): Promise<void> {
  let file = firstFile
  const declarations: Array<() => void> = []
  const withSlot = limitConcurrentFiles(maxConcurrentFiles)
  /** Wraps `test` to prefix each title with the current file. ava-main.ts then prints these like other titles. */
  const withFilePrefix = <T extends object>(chain: T, isHook = false): T =>
    new Proxy(chain, {
      get: (target, key) => {
        const value: unknown = Reflect.get(target, key)
        return typeof value === 'function' && key !== 'macro' ? withFilePrefix(value, isHook || key === 'after') : value
      },
      apply: (target, self, args: unknown[]) => {
        const [title, body] = args
        if (typeof title === 'string') args[0] = `${file}: ${title}`
        if (typeof body === 'function' && !isHook) args[1] = withSlot(file, body as Body)
        declarations.push(() => Reflect.apply(target as Test, self, args))
      }
    })
  refs.runnerChain = withFilePrefix(test)
  // AVA imports the first file again afterwards, which has no effect.
  for (file of files) await import(pathToFileURL(file).href)
  // Declare all tests in one go, because AVA starts soon after the first declaration and then rejects further ones.
  for (const declare of declarations) declare()
}

/**
 * Returns a wrapper for test bodies that lets only `maxConcurrentFiles` files run at a time. A file holds its slot
 * until all of its tests have finished.
 */
function limitConcurrentFiles(maxConcurrentFiles: number): (file: string, body: Body) => Body {
  const slots = new Map<string, { tests: number; begun: PromiseWithResolvers<void> }>()
  const startNextFiles = (): void => {
    for (const { begun } of [...slots.values()].slice(0, maxConcurrentFiles)) begun.resolve()
  }
  return (file, body) =>
    async (t, ...args) => {
      const slot = slots.get(file) ?? { tests: 0, begun: Promise.withResolvers<void>() }
      slots.set(file, slot)
      slot.tests++
      t.teardown(() => {
        if (--slot.tests === 0) slots.delete(file)
        // Let other files' timers and sockets run before the next file starts.
        setImmediate(startNextFiles)
      })
      startNextFiles()
      await slot.begun.promise
      await body(t, ...args)
    }
}
