/** Sends the files of earlier jobs with the next one, as a local run would find them. */
import { someNames } from '../../../core/text/some-names.ts'
import { plain } from '../../format/text.ts'
import { bytes, duration } from '../../format/units.ts'
import type { ShellProject } from '../../submit/shell/missing.ts'
import { findReturned } from '../../submit/shell/returned.ts'
import type { Sink } from '../../terminal/output.ts'
import type { Destination } from './decide.ts'
import { recipientsOf } from './recipients.ts'

const LARGE_BYTES = 2 ** 30
/** The link is not measured before a provider is chosen. */
const ASSUMED_MBIT_PER_S = 100
const MAX_NAMES = 3

/** Returns the paths to include. */
export async function returnedPaths(
  project: ShellProject | undefined,
  { client, node, only }: Destination,
  err: Sink
): Promise<string[]> {
  if (project === undefined || !(project.fields.inPlace ?? node.config.inPlace)) return []
  const { fields, env } = project
  const { include, sizeBytes } = await findReturned(
    project,
    node.dataDir,
    async () => (await recipientsOf({ client, node }, env, fields.only ?? only)).audience
  )
  if (sizeBytes > LARGE_BYTES) {
    const time = duration((sizeBytes * 8) / ASSUMED_MBIT_PER_S / 1000)
    err.line(
      `sending ${bytes(sizeBytes)} that jobs have returned (${plain(someNames(include, MAX_NAMES))}), which takes ${time} at ${ASSUMED_MBIT_PER_S} Mbit/s unless the provider has it; list in .swarmignore what jobs do not need`
    )
  }
  return include
}
