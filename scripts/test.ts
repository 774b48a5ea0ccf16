/** Runs tests, for `npm test` and its siblings. The last line of the output is `N passed, N failed`. */
import { listing } from './runner/listing.ts'
import { SavedResults } from './runner/results.ts'
import { exitOnInterrupt } from './runner/run.ts'
import { select } from './runner/selection.ts'
import { runSelection } from './runner/session.ts'
import { findTests } from './runner/suite.ts'

const selection = select(process.argv.slice(2), findTests())
exitOnInterrupt()
if (selection.list === true) console.log(listing(selection))
else process.exitCode = (await runSelection(selection, new SavedResults())) ? 0 : 1
