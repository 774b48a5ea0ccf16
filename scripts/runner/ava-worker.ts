/**
 * AVA loads this file into each worker, before the test file.
 * - It notes in the file TEST_FILES_ENDED which test files ended by themselves. If a test file leaves
 *   a socket or timer open, AVA stops it after the idle timeout and prints nothing with --tap. tally.ts then names it.
 * - It loads the other test files that share this worker according to TEST_FILES_TOGETHER, see lanes.ts. AVA would start all
 *   their tests at once, and timers would then fire seconds late. So only TEST_FILES_AT_ONCE files run at a time.
 */
import { appendFileSync } from 'node:fs'
import { relative, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { ExecutionContext } from 'ava'

/** AVA's `test` function with its properties, such as `test.serial`. */
type Test = ((...args: unknown[]) => unknown) & { meta: { file: string } }
type Body = (t: ExecutionContext, ...args: unknown[]) => unknown

// Test files import `test` from here. AVA assigns all tests to the first file of the worker.
const state = new URL('../lib/worker/state.js', import.meta.resolve('ava'))
const { refs } = (await import(state.href)) as { refs: { runnerChain: Test } }
const test = refs.runnerChain
const first = relative('.', fileURLToPath(test.meta.file))

const notes = process.env['TEST_FILES_ENDED']
if (notes !== undefined) process.on('exit', () => appendFileSync(notes, `${resolve(first)}\n`))

const groups = JSON.parse(process.env['TEST_FILES_TOGETHER'] ?? '[]') as string[][]
const together = groups.find(([head]) => head === first) ?? []
if (together.length > 1) await declareAll(together, Number(process.env['TEST_FILES_AT_ONCE']))

async function declareAll(files: string[], atOnce: number): Promise<void> {
  let file = first
  const declarations: Array<() => void> = []
  const withSlot = limitConcurrentFiles(atOnce)
  /** Adds the file to the titles of its tests. ava-main.ts prints them like those of other files. */
  const named = <T extends object>(chain: T, isHook = false): T =>
    new Proxy(chain, {
      get: (target, key) => {
        const value: unknown = Reflect.get(target, key)
        return typeof value === 'function' && key !== 'macro' ? named(value, isHook || key === 'after') : value
      },
      apply: (target, self, args: unknown[]) => {
        const [title, body] = args
        if (typeof title === 'string') args[0] = `${file}: ${title}`
        if (typeof body === 'function' && !isHook) args[1] = withSlot(file, body as Body)
        declarations.push(() => Reflect.apply(target as Test, self, args))
      }
    })
  refs.runnerChain = named(test)
  // AVA loads the first file once more, which does nothing then.
  for (file of files) await import(pathToFileURL(file).href)
  // AVA starts soon after the first declaration, and accepts no further ones.
  for (const declare of declarations) declare()
}

/** Returns a wrapper that makes a test wait until its file has a slot. A file keeps it until its last test has ended. */
function limitConcurrentFiles(atOnce: number): (file: string, body: Body) => Body {
  const slots = new Map<string, { tests: number; begun: PromiseWithResolvers<void> }>()
  const begin = (): void => {
    for (const { begun } of [...slots.values()].slice(0, atOnce)) begun.resolve()
  }
  return (file, body) =>
    async (t, ...args) => {
      const slot = slots.get(file) ?? { tests: 0, begun: Promise.withResolvers<void>() }
      slots.set(file, slot)
      slot.tests++
      t.teardown(() => {
        if (--slot.tests === 0) slots.delete(file)
        // Timers and sockets of other files get their share first.
        setImmediate(begin)
      })
      begin()
      await slot.begun.promise
      await body(t, ...args)
    }
}
