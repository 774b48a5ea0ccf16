/** Connects a program to a node, the same way as the CLI. */
import { join, resolve } from 'node:path'
import picocolors from 'picocolors'
import { ownValue } from '../../../protocol/own-value.ts'
import { COMMANDS_FOLDER } from '../../core/installation.ts'
import { isLocalDataPath } from '../../files/data/address.ts'
import { ensureNode, waitForProviders } from '../connection/background.ts'
import { connectTo, findNode, intendedRootNode } from '../connection/connect.ts'
import { rootsNodeNote } from '../connection/roots-node.ts'
import type { Output, Sink } from '../terminal/output.ts'
import { withHubNotices } from '../connection/hub-notices.ts'
import { npmNote } from '../submit/job/npm-packages.ts'
import { findExposure, type Outgoing } from '../connection/strangers.ts'
import { responseJson, apiClient, callOperation } from '../http/client.ts'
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

/** Start the node through the `swarm` launcher, because the caller's Node.js may be too old to run a Swarm node. */
const SWARM_LAUNCHER = [join(COMMANDS_FOLDER, 'swarm')]

/** @throws SwarmError if no node is running and none can be started */
export async function connect({
  dataDir,
  socket: apiSocket,
  start = true,
  onNote: noteCallback
}: ConnectOptions = {}): Promise<Swarm> {
  const onNote = noteCallback ?? ((): void => {})
  const flags = { ...(dataDir === undefined ? {} : { dataDir }), ...(apiSocket === undefined ? {} : { apiSocket }) }
  const invocation = { flags, env: process.env, output: outputTo(onNote) }
  const { err } = invocation.output
  const nodeLocation = await findNode(flags, process.env)
  const rootNode = start ? intendedRootNode(nodeLocation) : undefined
  if (rootNode !== undefined && !(await isAlive(nodeLocation.socket)))
    (noteCallback ?? console.warn)(rootsNodeNote(rootNode))
  await (start ? ensureNode(nodeLocation, invocation, { program: SWARM_LAUNCHER }) : connectTo(invocation))
  const client = apiClient(nodeLocation.socket)
  // Warnings are printed even without an `onNote` callback.
  const printNote = noteCallback ?? ((note: string): void => console.warn(`swarm: ${note}`))
  const warned = new Set<string>()
  const warn: Warn = (warnings = []) => {
    for (const warning of warnings) {
      if (!warned.has(warning)) printNote(`warning: ${plain(warning)}`)
      warned.add(warning)
    }
  }
  const warnAboutUntrustedProviders = async (job: SubmissionFields, inputs: readonly string[]): Promise<void> => {
    const exposure = await findExposure(client, [outgoingOf(job, inputs)])
    if (exposure === undefined || warned.has(exposure)) return
    warned.add(exposure)
    printNote(`${exposure}; choose with only: 'mine', 'friends' or 'anyone', or for all jobs with \`swarm only\``)
  }
  /** Submits work once providers are known. A newly started node knows none yet, so its first job would fail. */
  const send = async <Made>(
    job: SubmissionFields,
    submit: () => Promise<Made>,
    inputs: string[] = []
  ): Promise<Made> => {
    if (process.env['SWARM_ON']) warn(["SWARM_ON applies only to the CLI; this machine's node manages this work"])
    await waitForProviders(client, nodeLocation, err)
    await warnAboutUntrustedProviders(job, inputs)
    const { image, apt, data = {}, output } = job
    const uploadTo = output === undefined ? undefined : { url: output }
    // The Hugging Face token must go only to the hub that this process is configured for.
    const hub = process.env['HF_ENDPOINT']?.trim() || undefined
    const datasets = Object.entries(data).map(([name, path]) => ({ name, hub, ...(path === null ? {} : { path }) }))
    return await withHubNotices(client, { image, apt, data: datasets, uploadTo }, onNote, submit)
  }
  const noteUpload = (
    notes: Partial<Record<'leftOut' | 'uploadWarnings' | 'warnings', string[] | undefined>>
  ): void => {
    for (const reason of notes.leftOut ?? []) printNote(`left out ${reason}`)
    warn(notes.uploadWarnings)
    warn(notes.warnings)
  }
  return {
    socket: nodeLocation.socket,
    async run(job) {
      const json = { folder: process.cwd(), job: withVariables(job) }
      const {
        job: id,
        archive,
        ...notes
      } = await send(job, async () => await responseJson(client.run.job.$post({ json })))
      noteUpload({ ...archive, ...notes })
      const npmMessage = archive.files === 0 ? undefined : await npmNote(resolve(job.workingDir ?? ''))
      if (npmMessage !== undefined) onNote(npmMessage)
      return jobOf(client, id, warn)
    },
    job: (id) => jobOf(client, id, warn),
    async map({ job, ...fields }) {
      const json = { ...fields, folder: process.cwd(), job: withVariables(job) }
      const { name, ...view } = await send(
        job,
        async () => await responseJson(client.run.map.$post({ json })),
        fields.inputs
      )
      noteUpload(view)
      return mapOf(client, name, warn)
    },
    async tune({ job, ...fields }) {
      const json = { ...fields, folder: process.cwd(), job: withVariables(job) }
      const { name, ...view } = await send(job, async () => await responseJson(client.run.study.$post({ json })))
      noteUpload(view)
      return studyOf(client, name, warn)
    },
    async serve({ job = {}, ...fields }) {
      const json = { ...fields, folder: process.cwd(), job: withVariables(job) }
      const jobWithModel = {
        ...job,
        data: { ...job.data, ...(fields.model === undefined ? {} : { model: fields.model }) }
      }
      const { name, ...view } = await send(
        jobWithModel,
        async () => await responseJson(client.run.service.$post({ json }))
      )
      noteUpload(view)
      return serviceOf(client, name, warn)
    },
    call: async (name, ...[input = {}]) => (await callOperation(nodeLocation.socket, name, input)) as never
  }
}

/**
 * The job fields that refer to hubs, registries or buckets. The node receives the calling user's credentials for them.
 */
type CredentialFields = Pick<JobFields, 'image' | 'apt' | 'data' | 'output'>
type SubmissionFields = CredentialFields & Pick<JobFields, 'only' | 'env' | 'envFile'>

/** Describes the data that a job sends to providers, for the warning about untrusted providers. */
function outgoingOf(
  { only, env = {}, envFile = [], data = {} }: SubmissionFields,
  inputs: readonly string[]
): Outgoing {
  const datasets = Object.entries(data).map(([name, path]) =>
    path === null ? { name } : { name, path: isLocalDataPath(path) ? resolve(path) : path }
  )
  const variables = [Object.keys(env), envFile].flat()
  return { job: { only, data: datasets }, variables, map: { inputs, from: process.cwd() } }
}

/** Fills in variables that have no value from this process's environment, rather than the node's. */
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
