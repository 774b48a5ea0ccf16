/** Connects a program to a node, the same way as the CLI. */
import { join, resolve } from 'node:path'
import picocolors from 'picocolors'
import { ownValue } from '../../../protocol/own-value.ts'
import { COMMANDS_FOLDER } from '../../core/installation.ts'
import { isPlace } from '../../files/data/address.ts'
import { ensureNode, waitForProviders } from '../connection/background.ts'
import { connectTo, findNode, rootsNodeBeside } from '../connection/connect.ts'
import { rootsNodeNote } from '../connection/roots-node.ts'
import type { Output, Sink } from '../terminal/output.ts'
import { withHubNotices } from '../connection/hub-notices.ts'
import { npmNote } from '../submit/job/npm-packages.ts'
import { findExposure, type Outgoing } from '../connection/strangers.ts'
import { answer, apiClient, callOperation } from '../http/client.ts'
import { plain } from '../format/text.ts'
import { isAlive } from '../http/socket.ts'
import { jobOf, type Warn } from './job.ts'
import type { Swarm } from './swarm.ts'
import type { JobFields } from './types.ts'
import { mapOf, serviceOf, studyOf } from './work.ts'

/** Selects the node, and what to do if it is not running. */
export interface ConnectOptions {
  /** The node's data directory. Default: the same as the CLI's, which `SWARM_DATA_DIR` overrides */
  dataDir?: string
  /** The node's API socket, if it is not in the data directory. */
  socket?: string
  /** Whether to start a node in the background if none is running. It does not offer this machine. Default: true */
  start?: boolean
  /** Receives progress messages and warnings. Default: only excluded files and warnings are printed, on stderr */
  onNote?: (note: string) => void
}

/** The user's own program may run on a Node that is too old for a node. */
const PROGRAM = [join(COMMANDS_FOLDER, 'swarm')]

/** @throws SwarmError if no node is running and none can be started */
export async function connect({
  dataDir,
  socket: apiSocket,
  start = true,
  onNote: given
}: ConnectOptions = {}): Promise<Swarm> {
  const onNote = given ?? ((): void => {})
  const flags = { ...(dataDir === undefined ? {} : { dataDir }), ...(apiSocket === undefined ? {} : { apiSocket }) }
  const invocation = { flags, env: process.env, output: outputTo(onNote) }
  const { err } = invocation.output
  const place = await findNode(flags, process.env)
  const roots = start ? rootsNodeBeside(place) : undefined
  if (roots !== undefined && !(await isAlive(place.socket))) (given ?? console.warn)(rootsNodeNote(roots))
  await (start ? ensureNode(place, invocation, { program: PROGRAM }) : connectTo(invocation))
  const client = apiClient(place.socket)
  // Warnings are printed even if nobody listens to notes.
  const say = given ?? ((note: string): void => console.warn(`swarm: ${note}`))
  const warned = new Set<string>()
  const warn: Warn = (warnings = []) => {
    for (const warning of warnings) {
      if (!warned.has(warning)) say(`warning: ${plain(warning)}`)
      warned.add(warning)
    }
  }
  const warnOfStrangers = async (job: Sending, inputs: readonly string[]): Promise<void> => {
    const exposure = await findExposure(client, [outgoingOf(job, inputs)])
    if (exposure === undefined || warned.has(exposure)) return
    warned.add(exposure)
    say(`${exposure}; choose with only: 'mine', 'friends' or 'anyone', or for all jobs with \`swarm only\``)
  }
  /** Sends what needs providers. A node that has just started knows none, and the first job would find nobody. */
  const send = async <Made>(job: Sending, submit: () => Promise<Made>, inputs: string[] = []): Promise<Made> => {
    if (process.env['SWARM_ON']) warn(["SWARM_ON applies only to the CLI; this machine's node manages this work"])
    await waitForProviders(client, place, err)
    await warnOfStrangers(job, inputs)
    const { image, apt, data = {}, output } = job
    const uploadTo = output === undefined ? undefined : { url: output }
    // The token must go to no other hub than this program's.
    const hub = process.env['HF_ENDPOINT']?.trim() || undefined
    const sets = Object.entries(data).map(([name, path]) => ({ name, hub, ...(path === null ? {} : { path }) }))
    return await withHubNotices(client, { image, apt, data: sets, uploadTo }, onNote, submit)
  }
  const noteUpload = (
    notes: Partial<Record<'leftOut' | 'uploadWarnings' | 'warnings', string[] | undefined>>
  ): void => {
    for (const reason of notes.leftOut ?? []) say(`left out ${reason}`)
    warn(notes.uploadWarnings)
    warn(notes.warnings)
  }
  return {
    socket: place.socket,
    async run(job) {
      const json = { folder: process.cwd(), job: withVariables(job) }
      const { job: id, archive, ...notes } = await send(job, async () => await answer(client.run.job.$post({ json })))
      noteUpload({ ...archive, ...notes })
      const npm = archive.files === 0 ? undefined : await npmNote(resolve(job.workingDir ?? ''))
      if (npm !== undefined) onNote(npm)
      return jobOf(client, id, warn)
    },
    job: (id) => jobOf(client, id, warn),
    async map({ job, ...fields }) {
      const json = { ...fields, folder: process.cwd(), job: withVariables(job) }
      const { name, ...view } = await send(job, async () => await answer(client.run.map.$post({ json })), fields.inputs)
      noteUpload(view)
      return mapOf(client, name, warn)
    },
    async tune({ job, ...fields }) {
      const json = { ...fields, folder: process.cwd(), job: withVariables(job) }
      const { name, ...view } = await send(job, async () => await answer(client.run.study.$post({ json })))
      noteUpload(view)
      return studyOf(client, name, warn)
    },
    async serve({ job = {}, ...fields }) {
      const json = { ...fields, folder: process.cwd(), job: withVariables(job) }
      const fetching = { ...job, data: { ...job.data, ...(fields.model === undefined ? {} : { model: fields.model }) } }
      const { name, ...view } = await send(fetching, async () => await answer(client.run.service.$post({ json })))
      noteUpload(view)
      return serviceOf(client, name, warn)
    },
    call: async (name, ...[asked = {}]) => (await callOperation(place.socket, name, asked)) as never
  }
}

/** What a job takes from hubs and registries, for which the node gets the token or login of this program's user. */
type Fetching = Pick<JobFields, 'image' | 'apt' | 'data' | 'output'>
type Sending = Fetching & Pick<JobFields, 'only' | 'env' | 'envFile'>

function outgoingOf({ only, env = {}, envFile = [], data = {} }: Sending, inputs: readonly string[]): Outgoing {
  const sets = Object.entries(data).map(([name, path]) =>
    path === null ? { name } : { name, path: isPlace(path) ? resolve(path) : path }
  )
  const variables = [Object.keys(env), envFile].flat()
  return { job: { only, data: sets }, variables, map: { inputs, from: process.cwd() } }
}

/** Variables without a value have that of this program, and not that of the node. */
function withVariables<Fields extends Pick<JobFields, 'env'>>(job: Fields): Fields {
  const { env } = job
  if (env === undefined) return job
  const values = Object.entries(env).map(([name, value]) => [name, value ?? ownValue(process.env, name) ?? null])
  return { ...job, env: Object.fromEntries(values) as NonNullable<typeof env> }
}

function outputTo(line: (text: string) => void): Output {
  const sink: Sink = {
    write: () => {},
    line: (text = '') => line(text),
    colors: picocolors.createColors(false),
    isTerminal: false,
    width: 80
  }
  return { json: false, out: sink, err: sink }
}
