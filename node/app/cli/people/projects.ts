/**
 * `swarm project add`, `list` and `remove`: manage project keys, which let ephemeral machines such as CI runners use
 * friends' machines.
 */
import { readProjectKey } from '../../../core/config/project-key.ts'
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { requestCommand, connect } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { count, DAY_MS, dateTime, HOUR_MS, hours } from '../../format/units.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { readAs, time } from '../../submit/job/values.ts'
import { amount } from '../../../jobs/fields/kinds.ts'

const DEFAULT_KEY_TTL_MS = 90 * DAY_MS
const DEFAULT_GPU_HOURS = '10'

export async function addProject(invocation: Invocation<{ hours?: string; expires?: string }>): Promise<void> {
  const { flags, args, output } = invocation
  const [name = ''] = args
  const ttlMs = flags.expires === undefined ? DEFAULT_KEY_TTL_MS : time('--expires', flags.expires, ['1m', '365d'])
  const unitMs = Math.round(readAs(amount(10_000), '--hours', flags.hours ?? DEFAULT_GPU_HOURS) * HOUR_MS)
  const endsAt = Date.now() + ttlMs
  const client = await connect(invocation)
  const { key } = await responseJson(client.people.projects.$post({ json: { name, unitMs, endsAt } }))
  const { projects } = await responseJson(client.people.projects.$get())
  const machines = projects.find((project) => project.name === name)?.machines ?? []
  const { network, secret } = readProjectKey(key) ?? {}
  if (typeof secret === 'string')
    warn(
      output.err,
      `the key lets its holder into the private network ${network}; that part never expires, so if it leaks, also run: swarm network renew`
    )
  if (output.json) return printJson(output, { name, key, unitMs, endsAt, machines })
  const { err, out } = output
  out.line(key)
  err.line(`store this as a CI secret named SWARM_PROJECT_KEY; \`swarm run\` needs nothing else in CI`)
  err.line(
    `until ${dateTime(endsAt)}, jobs with this key can use GPUs for ${hours(unitMs)} on each of ${count(machines.length, 'machine')}, so a stolen key can use at most ${hours(unitMs * machines.length)}`
  )
  err.line(`to revoke it: swarm project remove ${plain(name)}`)
}

export const listProjects = requestCommand((client) => client.people.projects.$get()).telling(
  ({ projects }, output) => {
    if (projects.length === 0) return output.err.line('no projects yet; create a key for one: swarm project add NAME')
    printTable(output.out, projects, [
      { head: 'PROJECT', least: 8, cell: ({ name }) => plain(name) },
      { head: 'HOURS', cell: ({ unitMs }) => `${hours(unitMs)} each` },
      { head: 'MACHINES', right: true, cell: ({ machines }) => machines.length },
      { head: 'UNTIL', cell: ({ endsAt }) => dateTime(endsAt) }
    ])
  }
)

export const removeProject = requestCommand((client, who) =>
  client.people.projects[':who'].$delete({ param: { who } })
).telling(({ project, untold: unnotified }, output) => {
  const notifiedCount = project.machines.length - unnotified.length
  output.err.line(
    `the key of ${plain(project.name)} is revoked: ${count(notifiedCount, 'machine')} of ${project.machines.length} notified`
  )
  if (unnotified.length > 0)
    output.err.line('the others are notified as soon as this node reaches them; until then they still accept the key')
})
