/** `swarm data`: names data sets, so that jobs can ask for them by name. */
import { resolve } from 'node:path'
import { answer } from '../http/client.ts'
import { ensureNode } from './connection/background.ts'
import type { Invocation } from './command/command.ts'
import { asking, connect, findNode } from './connection/connect.ts'
import { printTable } from './format/table.ts'
import { plain } from './format/text.ts'
import { bytes, count } from './format/units.ts'
import { printJson } from './terminal/output.ts'

/** Names a file or folder, and reads it once to hash it. Like `swarm run`, this starts a node if none runs. */
export async function addData(invocation: Invocation<object>): Promise<void> {
  const { args, flags, env, output } = invocation
  const [name = '', path = ''] = args
  const client = await ensureNode(await findNode(flags, env), invocation)
  const set = await answer(client.data.$post({ json: { name, path: resolve(path) } }))
  if (output.json) return printJson(output, set)
  output.out.line(`${set.name}  ${plain(set.path)}  ${count(set.files, 'file')}, ${bytes(set.sizeBytes)}`)
  output.err.line(output.err.colors.dim(`use it with: swarm run --data ${set.name} -- …`))
}

export const listData = asking((client) => client.data.$get()).telling(({ sets, cache }, { out, err }) => {
  if (sets.length === 0) err.line('no datasets yet; add one: swarm data add corpus ./corpus')
  else
    printTable(out, sets, [
      { head: 'NAME', least: 8, cell: ({ name }) => name },
      { head: 'SIZE', right: true, cell: ({ sizeBytes }) => bytes(sizeBytes) },
      { head: 'FILES', leaveOut: 1, right: true, cell: ({ files }) => files },
      { head: 'STATE', cell: ({ state }) => (state === 'ready' ? out.colors.green(state) : out.colors.red(state)) },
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
  await answer(client.data[':name'].$delete({ param: { name } }))
  if (output.json) return printJson(output, { removed: name })
  output.err.line(`removed the name ${name}; its files are unchanged`)
}
