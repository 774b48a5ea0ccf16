/**
 * Patches AVA's main process, into which this file is preloaded.
 * The TAP reporter of AVA 8.0.1 throws if an error lacks expected fields, which aborts the entire run instead of
 * failing one test. Two patches prevent that:
 * - After a timeout or a call to process.exit, AVA creates such an error for each pending test. Now the test file fails
 *   once and lists those tests.
 * - The YAML library of its TAP writer (supertap 3.0.1) throws on undefined fields. Now they are omitted.
 * Test titles are prefixed with their file's full path. Failed hooks and crashes name the first file of their worker.
 * The V8 flags at the end also apply to all workers. A test file runs for a second or two, during which V8 collects its
 * small young generation many times. With a larger one, forty empty files need 8-25% less CPU time.
 */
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
  /** Files for which AVA prints no message when they exit. AVA uses this for files without tests. */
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

/** The titles of unfinished tests, keyed by file. Every running file has an entry. */
type PendingTests = Map<string, Set<string>>

/** Matches a title with a file prefix, which ava-worker.ts adds when several files share a worker. */
const TITLE_WITH_FILE = /^(\S+\.test\.[jt]s): (.*)$/s

async function fixReporter(): Promise<void> {
  const file = new URL('../lib/reporters/tap.js', import.meta.resolve('ava'))
  const { default: TapReporter } = (await import(file.href)) as { default: { prototype: Reporter } }
  const { startRun, writeTest, writeCrash } = TapReporter.prototype
  const pending = (titles: Iterable<string>): string[] => Array.from(titles, (title) => `pending: ${title}`)

  TapReporter.prototype.startRun = function (this: Reporter, plan) {
    startRun.call(this, plan)
    this.prefixTitle = (testFile, title) => {
      const [, file, bareTitle] = TITLE_WITH_FILE.exec(title) ?? []
      return titlePrefix(file ?? relative('.', testFile)) + (bareTitle ?? title)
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
      // In a shared worker, blame the oldest pending test's file. Later files were only waiting to start.
      const [oldest = ''] = titles
      const title = `${TITLE_WITH_FILE.exec(oldest)?.[1] ?? this.relativeFile(testFile)}: timed out, since no test ended for ${period / 1000} s`
      this.writeCrash({ logs: pending(titles) }, title)
    }
  }

  TapReporter.prototype.writeProcessExit = function (this: Reporter, { testFile, stack, pendingTests }) {
    const title = `${this.relativeFile(testFile)}: called process.exit`
    this.writeCrash({ logs: [...pending(pendingTests.get(testFile) ?? []), stack] }, title)
    this.filesWithMissingAvaImports.add(testFile)
  }
}

function fixYamlWriter(): void {
  const yaml = createRequire(import.meta.resolve('supertap'))('js-yaml') as Dumper
  const dump = yaml.safeDump
  yaml.safeDump = (value, options) => dump(value, { ...options, skipInvalid: true })
}

await fixReporter()
fixYamlWriter()

// Workers inherit this process's flags. Remove the preload of this file, which they do not need and which would cost 20
// ms each.
const preloadIndex = process.execArgv.indexOf(import.meta.url)
if (preloadIndex > 0) process.execArgv.splice(preloadIndex - 1, 2)

// The minimum size of each semi-space of the young generation, in MiB.
setFlagsFromString('--min-semi-space-size=32')
// Otherwise V8 runs a full garbage collection for every 64 MiB of buffers, which is four times as often.
setFlagsFromString('--external-memory-accounted-in-global-limit')
