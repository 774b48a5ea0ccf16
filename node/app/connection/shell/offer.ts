/**
 * Offers to send what the user's shell has and her jobs would lack. A yes only adds job fields, so the work is then
 * described a second time. Every command that takes a project goes through here.
 */
import { withScanCache } from '../../../core/disk/scan-cache.ts'
import type { FoundProject } from '../../../lease/environment/project/packages.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import type { Finding } from '../../submit/shell/find.ts'
import { type Amend, type ShellJob, withMissing } from '../../submit/shell/missing.ts'
import { plainSink, type Sink, warn } from '../../terminal/output.ts'
import type { Addition, ConsentFlags, Destination } from './decide.ts'

export interface ShellOffer<Work> {
  /** For the questions that come first. It must not be submitted. */
  draft: Work
  /** Asks if necessary, and returns the work to submit. */
  settle: (destination: Destination) => Promise<Work>
}

/**
 * @param describe passes each job with a project through `amend`, always in the same order, and prints to `err`
 * @throws UsageError
 */
export async function offerShell<Work extends object & { project?: FoundProject }>(
  invocation: Invocation<ConsentFlags>,
  describe: (amend: Amend, err: Sink) => Work | Promise<Work>
): Promise<ShellOffer<Work>> {
  const { env, output } = invocation
  const jobs: ShellJob[] = []
  const searches: Array<Promise<Finding | undefined>> = []
  const search = async (job: ShellJob): Promise<Finding | undefined> => {
    try {
      return await (await import('../../submit/shell/find.ts')).findMissing(job, env)
    } catch (error) {
      // The job can still run as it was declared.
      if (!(error instanceof UsageError))
        warn(output.err, `could not compare the job with your shell: ${plain((error as Error).message)}`)
      return undefined
    }
  }
  const describeWith = async (additions: readonly Addition[], returned: readonly string[][] = []) => {
    let index = 0
    const amend: Amend = ({ fields }) => {
      const { missing = [], ...audience } = additions[index] ?? {}
      const amended = { ...withMissing(fields, missing), ...audience }
      // What the user has just allowed may contain them.
      const included = [amended.include ?? []].flat()
      const paths =
        returned[index++]?.filter((path) => !included.some((word) => `${path}/`.startsWith(`${word}/`))) ?? []
      return paths.length === 0 ? amended : { ...amended, returned: paths }
    }
    return await describe(
      amend,
      plainSink(() => {})
    )
  }
  let draft: Work
  let isAsDeclared = true
  try {
    const startSearch: Amend = (job) => {
      jobs.push(job)
      searches.push(search(job))
      return job.fields
    }
    draft = await withScanCache(async () => await describe(startSearch, output.err))
  } catch (error) {
    // A yes may remove the cause, such as a program above the working directory.
    const all = (await Promise.all(searches)).map((finding) => ({ missing: finding?.missing ?? [] }))
    if (all.every(({ missing }) => missing.length === 0)) throw error
    isAsDeclared = false
    draft = await describeWith(all).catch(() => Promise.reject(error as Error))
  }
  return {
    draft,
    async settle(destination) {
      const { decide, hasAgreedToPackages } = await import('./decide.ts')
      const { returnedPaths } = await import('./returned.ts')
      const findings = await Promise.all(searches)
      const returned: string[][] = []
      for (const [index, job] of jobs.entries()) {
        const include = await returnedPaths(findings[index]?.project, destination, output.err)
        returned.push(include)
        const fields = withMissing(job.fields, [{ fields: { include } }])
        if (include.length > 0) findings[index] = await search({ ...job, fields })
      }
      const additions = await decide(invocation, destination, findings)
      // The draft and the search each read the package index. If only the draft failed to, it lacks packages that the
      // search saw no need to offer. The search has cached the index's answers for a second description.
      const lacksPackages = draft.project?.local?.why !== undefined && hasAgreedToPackages(destination, findings)
      const isDraftFinal = isAsDeclared && !lacksPackages && returned.flat().length === 0
      if (additions.every(({ missing }) => missing.length === 0))
        return isDraftFinal ? draft : await describeWith([], returned)
      return await describeWith(additions, returned).catch((error: unknown) => {
        // The error may name a flag that the user never typed.
        warn(output.err, 'the job cannot be sent with what you allowed; to choose again, run `swarm consent forget`')
        throw error
      })
    }
  }
}
