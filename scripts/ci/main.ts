/**
 * `npm run test:ci`: runs the tests that CI chooses for this commit. These are the tests that always run (`always`),
 * this commit's shard of the rotating system tests (`share`), tests that cover recent changes (`covering`), and short
 * tests that fill the remaining time (`filling`). The last line is `N passed, N failed`.
 */
import { Command, InvalidArgumentError } from 'commander'
import { MINUTE_MS } from '../../node/core/text/duration.ts'
import { ROOT } from '../root.ts'
import { DURATIONS, longestFirst } from '../runner/durations.ts'
import { SavedResults } from '../runner/results.ts'
import { exitOnInterrupt, runFiles } from '../runner/run.ts'
import { findTests } from '../runner/suite.ts'
import { section, summary } from '../runner/summary.ts'
import { readHistory } from './history.ts'
import { planOf, ROTATION_SHARDS } from './plan.ts'

/** No test file starts after this many minutes, even if a slow machine has not finished the plan. */
const LAST_START_MINUTES = 55

const { list = false, started = Date.now() / 1000 } = new Command('npm run test:ci --')
  .option('--list', 'print which system files would run and why, and run nothing')
  .option('--started <seconds>', 'when CI began, as `date +%s` prints it', parseSeconds)
  .parse()
  .opts<{ list?: boolean; started?: number }>()
const startMs = started * 1000

const history = readHistory(ROOT)
const { always, share, covering, filling, leftOut, minutes } = planOf(findTests(), history, DURATIONS)
console.log(
  `commit ${history.count}: ${always.length} files that always run, and about ${Math.round(minutes)} min in all\n`
)
process.stdout.write(
  section(`share ${(history.count % ROTATION_SHARDS) + 1} of ${ROTATION_SHARDS}`, share) +
    section('for recent changes', covering) +
    section('from the next shares', filling)
)

if (list) process.stdout.write(section('left out', leftOut))
else {
  // The filler files go last, so they are dropped first if time runs out.
  const files = [...longestFirst([...always, ...share, ...covering]), ...filling]
  const savedResults = new SavedResults()
  savedResults.forget(files)
  exitOnInterrupt()
  await runFiles(files, {
    onResult: (result) => savedResults.save(result),
    lastStartMs: startMs + LAST_START_MINUTES * MINUTE_MS
  })
  const results = files.flatMap((file) => savedResults.get(file) ?? [])
  const notStarted = files.filter((file) => savedResults.get(file) === undefined)
  console.log(`CI took ${((Date.now() - startMs) / MINUTE_MS).toFixed(1)} min\n`)
  console.log(
    section('left out of this run', leftOut) +
      section(`not started by minute ${LAST_START_MINUTES}`, notStarted) +
      summary(results)
  )
  process.exitCode = results.length > 0 && results.every(({ ok }) => ok) ? 0 : 1
}

function parseSeconds(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('Expected whole seconds since 1970.')
  return Number(text)
}
