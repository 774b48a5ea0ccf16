/** `swarm data`: names data sets, so that jobs can ask for them by name. */
import { resolve } from 'node:path'
import { answer } from '../http/client.ts'
import { ensureNode } from '../connection/background.ts'
import type { Invocation } from '../command/command.ts'
import { asking, connect, findNode } from '../connection/connect.ts'
import { printTable } from '../format/table.ts'
import { plain } from '../format/text.ts'
import { bytes, count } from '../format/units.ts'
import { printJson } from '../terminal/output.ts'
import { UsageError } from '../command/errors.ts'
import { ANYONE, ONLY, ONLY_PATTERN } from '../../core/text/only.ts'
import { isUrl, parseBucketUrl } from '../../files/buckets/address.ts'
import { giveBucketLogin } from '../connection/bucket-login.ts'

/** Names a file or folder, and reads it once to hash it. Like `swarm run`, this starts a node if none runs. */
export async function addData(invocation: Invocation<{ only?: string }>): Promise<void> {
  const { args, flags, env, output } = invocation
  const [name = '', path = ''] = args
  const { only } = flags
  if (isUrl(path))
    throw new UsageError('only local files can be a named dataset', `pass the URL with --data ${plain(name)}=URL`)
  if (only !== undefined && !ONLY_PATTERN.test(only))
    throw new UsageError(`--only '${plain(only)}' is not valid`, `use ${ONLY}`)
  const client = await ensureNode(await findNode(flags, env), invocation)
  const set = await answer(client.data.$post({ json: { name, path: resolve(path), only } }))
  // A node that was started before an upgrade ignores the field.
  if (only !== undefined && only.toLowerCase() !== ANYONE && set.only === undefined)
    throw new UsageError(
      `${name} has no rule, because the running node is too old`,
      'restart the node, and repeat this command'
    )
  for (const { job, name: jobName, isStopped } of set.widerJobs ?? [])
    output.err.line(
      isStopped
        ? `stopped ${plain(jobName)} (${job}), which has this data and allowed other providers; maps and services replace their jobs, others must be run again`
        : `warning: ${plain(jobName)} (${job}) is already running with this data and stays on its current providers, even if the rule excludes them; stop it with: swarm job stop ${job}`
    )
  if (output.json) return printJson(output, set)
  output.out.line(`${set.name}  ${plain(set.path)}  ${count(set.files, 'file')}, ${bytes(set.sizeBytes)}`)
  if (set.only !== undefined)
    output.err.line(`new jobs with its files, or with results derived from them, go only to: ${plain(set.only)}`)
  output.err.line(output.err.colors.dim(`use it with: swarm run --data ${set.name} -- …`))
}

/** Commands that name a bucket do this by themselves. It renews the keys of running jobs, and serves clients of the API. */
export async function logInToBuckets(invocation: Invocation<unknown>): Promise<void> {
  const { args: urls, flags, env, output } = invocation
  for (const url of urls) parseBucketUrl(url)
  await giveBucketLogin(await ensureNode(await findNode(flags, env), invocation), urls, env)
  if (output.json) return printJson(output, { urls })
  output.err.line(`the node now uses this shell's AWS settings for ${urls.map(plain).join(', ')}`)
}

export const logOutOfBuckets = asking((client) => client.data.buckets.login.$delete()).telling((_, { err }) =>
  err.line('the node has deleted the keys of all buckets')
)

export const listData = asking((client) => client.data.$get()).telling(({ sets, cache }, { out, err }) => {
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
  const cached = `the cache holds ${bytes(cache.usedBytes)} from hosted jobs; its limit is ${bytes(cache.maxBytes)}`
  if (cache.usedBytes > 0) err.line(err.colors.dim(cached))
})

export async function removeData(invocation: Invocation<unknown>): Promise<void> {
  const { args, output } = invocation
  const [name = ''] = args
  const client = await connect(invocation)
  const only = (await answer(client.data.$get())).sets.find((set) => set.name === name)?.only
  await answer(client.data[':name'].$delete({ param: { name } }))
  if (output.json) return printJson(output, { removed: name, removedRule: only })
  output.err.line(`removed the name ${name}; its files are unchanged`)
  if (only !== undefined)
    output.err.line(`its rule (only ${plain(only)}) is removed too, and no longer restricts its files or their results`)
}
