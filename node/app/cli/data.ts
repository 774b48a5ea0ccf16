/** `swarm data`: manages named datasets, which jobs can refer to by name. */
import { resolve } from 'node:path'
import { responseJson } from '../http/client.ts'
import { ensureNode } from '../connection/background.ts'
import type { Invocation } from '../command/command.ts'
import { requestCommand, connect, findNode } from '../connection/connect.ts'
import { printTable } from '../format/table.ts'
import { plain } from '../format/text.ts'
import { bytes, count } from '../format/units.ts'
import { printJson, warn } from '../terminal/output.ts'
import { findDeputy } from './places/find-deputy.ts'
import { UsageError } from '../command/errors.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { ANYONE, ONLY, ONLY_PATTERN } from '../../core/text/only.ts'
import { isUrl, parseBucketUrl } from '../../files/buckets/address.ts'
import { giveBucketLogin } from '../connection/bucket-login.ts'

/**
 * Registers a file or directory under a name, and reads it once to hash it. Like `swarm run`, starts a node if none is
 * running.
 */
export async function addData(invocation: Invocation<{ only?: string }>): Promise<void> {
  const { args, flags, env, output } = invocation
  const [name = '', path = ''] = args
  const { only } = flags
  if (isUrl(path))
    throw new UsageError('only local files can be a named dataset', `pass the URL with --data ${plain(name)}=URL`)
  if (only !== undefined && !ONLY_PATTERN.test(only))
    throw new UsageError(`--only '${plain(only)}' is not valid`, `use ${ONLY}`)
  const client = await ensureNode(await findNode(flags, env), invocation)
  // `only` is the dataset's rule: the providers that may receive it. `widerJobs` lists running jobs that already use
  // the dataset and allow more providers than the rule does.
  const dataset = await responseJson(client.data.$post({ json: { name, path: resolve(path), only } }))
  for (const { job, name: jobName, isStopped } of dataset.widerJobs ?? [])
    output.err.line(
      isStopped
        ? `stopped ${plain(jobName)} (${job}), which has this data and allowed other providers; maps and services replace their jobs, others must be run again`
        : `warning: ${plain(jobName)} (${job}) is already running with this data and stays on its current providers, even if the rule excludes them; stop it with: swarm job stop ${job}`
    )
  using deputy = dataset.only === undefined ? undefined : await findDeputy(invocation)
  if (deputy !== undefined && (deputy.view.report !== undefined || !deputy.isReportCurrent))
    warn(
      output.err,
      `the rule does not apply to the work and results that your deputy on ${deputy.host} already has; \`swarm ps\` lists them`
    )
  if (output.json) return printJson(output, dataset)
  output.out.line(
    `${dataset.name}  ${plain(dataset.path)}  ${count(dataset.files, 'file')}, ${bytes(dataset.sizeBytes)}`
  )
  if (dataset.only !== undefined)
    output.err.line(`new jobs with its files, or with results derived from them, go only to: ${plain(dataset.only)}`)
  output.err.line(output.err.colors.dim(`use it with: swarm run --data ${dataset.name} -- …`))
}

/**
 * Passes this shell's bucket credentials to the node. Commands that name a bucket do so automatically; this one is for
 * renewing the keys of running jobs, and for API clients.
 */
export async function logInToBuckets(invocation: Invocation<unknown>): Promise<void> {
  const { args: urls, flags, env, output } = invocation
  for (const url of urls) parseBucketUrl(url)
  await giveBucketLogin(await ensureNode(await findNode(flags, env), invocation), urls, env)
  if (output.json) return printJson(output, { urls })
  output.err.line(`the node now uses this shell's AWS settings for ${urls.map(plain).join(', ')}`)
}

/** Fails while a host may still have logins, as `swarm data forget` does for datasets. */
export async function logOut(invocation: Invocation<unknown>): Promise<number> {
  const { flags, env, output } = invocation
  const client = await ensureNode(await findNode(flags, env), invocation)
  const answer = await responseJson(client.data.buckets.login.$delete())
  const { deputyHosts = [] } = answer
  if (output.json) printJson(output, answer)
  else output.err.line('the node has deleted all stored logins')
  for (const { name, isConfirmed } of deputyHosts) {
    const host = plain(name)
    if (!isConfirmed)
      warn(output.err, `${host} has not confirmed, and may still have your logins; your node keeps asking`)
    else if (!output.json) output.err.line(`your deputy on ${host} has deleted all logins`)
  }
  return deputyHosts.every(({ isConfirmed }) => isConfirmed) ? ExitCode.ok : ExitCode.badResult
}

export const listData = requestCommand((client) => client.data.$get()).telling(({ sets, cache }, { out, err }) => {
  if (sets.length === 0) err.line('no datasets yet; add one: swarm data add corpus ./corpus')
  else
    printTable(out, sets, [
      { head: 'NAME', least: 8, cell: ({ name }) => name },
      { head: 'SIZE', right: true, cell: ({ sizeBytes }) => bytes(sizeBytes) },
      { head: 'FILES', leaveOut: 1, right: true, cell: ({ files }) => files },
      { head: 'STATE', cell: ({ state }) => (state === 'ready' ? out.colors.green(state) : out.colors.red(state)) },
      { head: 'ONLY', least: 8, cell: ({ only = ANYONE }) => plain(only) },
      {
        head: 'PATH',
        least: 16,
        cell: ({ path, problem, state }) => plain(problem === '' || state === 'changed' ? path : problem)
      }
    ])
  const cacheNote = `the cache holds ${bytes(cache.usedBytes)} from hosted jobs; its limit is ${bytes(cache.maxBytes)}`
  if (cache.usedBytes > 0) err.line(err.colors.dim(cacheNote))
})

export async function removeData(invocation: Invocation<unknown>): Promise<void> {
  const { args, output } = invocation
  const [name = ''] = args
  const client = await connect(invocation)
  const only = (await responseJson(client.data.$get())).sets.find((dataset) => dataset.name === name)?.only
  await responseJson(client.data[':name'].$delete({ param: { name } }))
  if (output.json) return printJson(output, { removed: name, removedRule: only })
  output.err.line(`removed the name ${name}; its files are unchanged`)
  if (only !== undefined)
    output.err.line(`its rule (only ${plain(only)}) is removed too, and no longer restricts its files or their results`)
}
