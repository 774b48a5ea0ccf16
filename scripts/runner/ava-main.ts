/**
 * Changes AVA's main process, into which it is loaded.
 *
 * The TAP reporter of AVA 8.0.1 throws if an error lacks expected fields, which ends the whole run instead of one test:
 * - After a timeout or a call of process.exit it creates such an error for each pending test. With this file, the test file
 *   fails once and names these tests.
 * - The YAML library of its writer (supertap 3.0.1) throws if a field is undefined. Such fields are now left out.
 *
 * Titles of tests begin with the whole path of their file. Failed hooks and crashes name the first file of their worker.
 *
 * The V8 flags at the end also apply to all workers. Test files run for a second or two, during which V8 collects its
 * small young space many times. With a larger one, forty empty files need 8-25 % less processor time.
 */
import { appendFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { relative } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { titlePrefix } from './tally.ts'

interface Dumper {
  safeDump: (value: unknown, options?: object) => string
}

/** The parts of AVA's lib/reporters/tap.js that are used here. */
interface Reporter {
  startRun: (plan: { files: string[] }) => void
  prefixTitle: (testFile: string, title: string) => string
  /** Files about whose end AVA prints nothing more. AVA uses it for files without tests. */
  filesWithMissingAvaImports: Set<string>
  relativeFile: (file: string) => string
  writeTest: (event: Event, flags: object) => void
  writeCrash: (event: Partial<Event>, title?: string) => void
  writeTimeout: (event: { period: number; pendingTests: PendingTests }) => void
  writeProcessExit: (event: { testFile: string; stack: string; pendingTests: PendingTests }) => void
}

interface Event {
  type: string
  testFile: string
  title: string
  logs: string[]
}

/** By file: the titles of tests that had not finished. Contains all running files. */
type PendingTests = Map<string, Set<string>>

/** ava-worker.ts adds the file to the titles if several files share a worker. */
const WITH_FILE = /^(\S+\.test\.[jt]s): (.*)$/s

async function fixReporter(): Promise<void> {
  const file = new URL('../lib/reporters/tap.js', import.meta.resolve('ava'))
  const { default: TapReporter } = (await import(file.href)) as { default: { prototype: Reporter } }
  const { startRun, writeTest, writeCrash } = TapReporter.prototype
  const pending = (titles: Iterable<string>): string[] => Array.from(titles, (title) => `pending: ${title}`)

  TapReporter.prototype.startRun = function (this: Reporter, plan) {
    startRun.call(this, plan)
    this.prefixTitle = (testFile, title) => {
      const [, file, own] = WITH_FILE.exec(title) ?? []
      return titlePrefix(file ?? relative('.', testFile)) + (own ?? title)
    }
  }

  TapReporter.prototype.writeTest = function (this: Reporter, event, flags) {
    if (event.type === 'hook-failed') this.writeCrash(event, `${this.relativeFile(event.testFile)}: ${event.title}`)
    else writeTest.call(this, event, flags)
  }

  TapReporter.prototype.writeCrash = function (this: Reporter, event, title) {
    const { testFile, type } = event
    writeCrash.call(this, event, title ?? (testFile && `${this.relativeFile(testFile)}: ${type}`))
  }

  TapReporter.prototype.writeTimeout = function (this: Reporter, { period, pendingTests }) {
    for (const [testFile, titles] of pendingTests) {
      // If all tests have finished and the file still runs, it has left something open. tally.ts reports that.
      if (titles.size === 0) continue
      // In a shared worker, later files only wait for their turn.
      const [oldest = ''] = titles
      const title = `${WITH_FILE.exec(oldest)?.[1] ?? this.relativeFile(testFile)}: timed out, since no test ended for ${period / 1000} s`
      this.writeCrash({ logs: pending(titles) }, title)
      noteExplained(testFile)
    }
  }

  TapReporter.prototype.writeProcessExit = function (this: Reporter, { testFile, stack, pendingTests }) {
    const title = `${this.relativeFile(testFile)}: called process.exit`
    this.writeCrash({ logs: [...pending(pendingTests.get(testFile) ?? []), stack] }, title)
    this.filesWithMissingAvaImports.add(testFile)
  }
}

/** Notes a file that AVA has stopped, so that tally.ts does not report it again. ava-worker.ts notes the others. */
function noteExplained(testFile: string): void {
  const notes = process.env['TEST_FILES_ENDED']
  if (notes !== undefined) appendFileSync(notes, `${testFile}\n`)
}

function fixYamlWriter(): void {
  const yaml = createRequire(import.meta.resolve('supertap'))('js-yaml') as Dumper
  const dump = yaml.safeDump
  yaml.safeDump = (value, options) => dump(value, { ...options, skipInvalid: true })
}

await fixReporter()
fixYamlWriter()

// Workers get the same flags as this process. They do not need this file, which would take 20 ms in each.
const flag = process.execArgv.indexOf(import.meta.url)
if (flag > 0) process.execArgv.splice(flag - 1, 2)

// Size of each half of the young space in MiB.
setFlagsFromString('--min-semi-space-size=32')
// Otherwise V8 collects its whole memory once for each 64 MiB of buffers, which is four times as often.
setFlagsFromString('--external-memory-accounted-in-global-limit')
