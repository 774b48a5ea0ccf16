/**
 * A job that gets the user's whole environment differs from the project's files wherever that environment does. Her
 * local run has those differences too, so a terminal shows them in one line.
 */
import { someNames } from '../../../../core/text/some-names.ts'
import { isLocal } from '../../../../jobs/fields/kinds.ts'
import { CHANGES_NOTE } from '../../../../lease/environment/layer-names.ts'
import { CUDA_LIBRARY } from '../../../../lease/environment/project/fetch/download-size.ts'
import { plain } from '../../../format/text.ts'
import { type ApiClient, responseJson } from '../../../http/client.ts'
import { printPackageChanges } from '../../../job-text/summary.ts'
import type { RunFlags } from '../../../submit/job/submission.ts'
import type { Sink } from '../../../terminal/output.ts'

const MAX_NAMES = 3

/** Providers report a difference only as text: `numpy 2.1 instead of numpy<2 (FILE)` or `no tqdm (FILE, FILE)`. */
const DIFFERENCE = /^(?:no (?<absent>\S+)|(?<other>\S+) \S+ instead of .+) \([^()]+\)$/
const PROJECT_FILE = /(^| in )(requirements\.txt|pyproject\.toml|setup\.(py|cfg)|\.python-version)$/

/** False for a job without stored flags, such as one from the API. */
export async function hasWholeEnvironment(client: ApiClient, job: string): Promise<boolean> {
  const stored = await responseJson(client.jobs[':job'].submission.$get({ param: { job } })).catch(() => undefined)
  return isLocal((stored?.flags as RunFlags | undefined)?.requirements ?? [])
}

/**
 * The package of a difference that the local environment has too. A provider compares the job with that environment
 * and with the project's files, so those are the differences that name only the files. CUDA's libraries are not
 * compared with the environment.
 */
function sharedPackage(difference: string): string | undefined {
  const { absent, other } = DIFFERENCE.exec(difference)?.groups ?? {}
  const name = absent ?? other
  if (name === undefined || CUDA_LIBRARY.test(name)) return undefined
  const origins = [...difference.matchAll(/\(([^()]*)\)/g)].flatMap(([, list = '']) => list.split(', '))
  return origins.every((origin) => PROJECT_FILE.test(origin)) ? name : undefined
}

/** Whether a line of the log reports a difference that the summary will cover. */
export function isSharedDifferenceNote(line: string): boolean {
  const [, difference] = plain(line).split(CHANGES_NOTE)
  return difference !== undefined && sharedPackage(difference) !== undefined
}

/** Prints one line for the differences that the local run has too, and a warning for the others. */
export function printChangesBriefly(err: Sink, changes: readonly string[] = []): void {
  const shared = changes.flatMap((change) => sharedPackage(change) ?? [])
  const names = plain(someNames(shared, MAX_NAMES))
  if (shared.length > 0) err.line(`not as declared, but as in your local run: ${names}`)
  printPackageChanges(
    err,
    changes.filter((change) => sharedPackage(change) === undefined)
  )
}
