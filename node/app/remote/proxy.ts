/**
 * A local proxy for the host's node: uploads the files that a request refers to, forwards the request, and downloads
 * the results that the response refers to.
 */
import { existsSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { checkResultFolder } from '../../core/disk/folder.ts'
import { localTimeZone } from '../../core/offering/wall-clock.ts'
import { DeputyErrorCode } from '../../deputies/errors.ts'
import { SNAPSHOTS_FOLDER } from '../../files/archive/ignore-files.ts'
import { secretsOfCommit } from '../../files/archive/secret-search.ts'
import { uploadRoot } from '../../files/archive/upload-root.ts'
import { searchPaths } from '../../files/secrets/find.ts'
import { namedHub } from '../../files/models/named-hub.ts'
import { type Hazard, judge, missingFiles } from '../../jobs/hazards.ts'
import type { JobSources } from '../../jobs/job.ts'
import { findSources, inputFiles } from '../../workloads/maps/inputs/sources.ts'
import { CliError, describeFailure } from '../command/errors.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { plain } from '../format/text.ts'
import { bytes, count } from '../format/units.ts'
import type { JobContents } from '../http/exposure.ts'
import type { DeputyAdmission } from './deputy-admission.ts'
import type { SendFiles } from './local-files.ts'
import { type LocalRules, onlyToSend } from './local-rules.ts'
import type { NeededLogins } from './needed-logins.ts'
import type { Results } from './results.ts'
import type { HostLink } from './host-link.ts'
import { footprintOf } from './snapshot-store.ts'
import { isService, partsOf, type Submission } from './submission.ts'
import { UnsupportedOnHostError, Upload } from './upload.ts'
import { type Collected, type FileEntry, SUBMISSION, withArgument } from './wire.ts'

const RESULT_ROUTE = /^POST \/v1\/jobs\/[^/]+\/result$/
const WORKLOAD_ROUTE = /^GET \/v1\/(?:maps|studies|steps)\/[^/]+$/
const REMOVAL_ROUTE = /^DELETE \/v1\/(?:maps|studies|steps)\/[^/]+$/
const RESUME_ROUTE = /^POST \/v1\/(?:maps|studies)\/[^/]+\/resume$/
const LOGIN_ROUTE = /^PUT \/v1\/data\/(?:hub-token|image-login|buckets\/login)$/
const FOLLOW_COMMANDS: Readonly<Record<string, string>> = {
  jobs: 'job wait',
  maps: 'map watch',
  studies: 'tune watch',
  steps: 'pipeline watch'
}

interface UploadNotes {
  leftOut?: string[]
  uploadWarnings?: string[]
}

/** The fields of a job or workload response that the proxy reads. */
interface View extends UploadNotes {
  job?: string
  name?: string
  state?: string
  output?: string
  archive?: UploadNotes
  upload?: object
  /** The fields of an error. */
  code?: string
  message?: string
  hint?: string
  providers?: Array<{ name: string; folder: string; sizeBytes: number; missing: boolean; reason: string }>
  hazards?: Hazard[]
}

interface ProxyOptions {
  link: HostLink
  rules: LocalRules
  /** Set if the host is a deputy. */
  admission?: DeputyAdmission | undefined
  results: Results
  note: (text: string) => void
}

export class HostProxy {
  /** The command that follows the most recently requested job or workload. Used in error hints. */
  followCommand: string | undefined
  /** Commands tolerate a job without results, so a failed download is recorded here to make the command fail. */
  downloadFailure: CliError | undefined
  /** Whether the host has got anything of the work. */
  hasSent = false
  /** Whether the host may have started work. If not, the work can be submitted elsewhere without running twice. */
  mayHaveSubmitted = false
  /** The last error of the proxy itself. The command sees only its description. */
  failure: unknown
  readonly #options: ProxyOptions
  #hasNotedRunning = false

  constructor(options: ProxyOptions) {
    this.#options = options
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      await this.#forward(request, response)
    } catch (error) {
      this.failure = error
      if (response.headersSent) response.destroy()
      else response.writeHead(500).end(JSON.stringify(describeFailure(error)))
    }
  }

  /** Connects a shell or a debugger to its job. */
  async attach({ method, url, headers }: IncomingMessage, socket: Duplex): Promise<void> {
    const path = withArgument('/attach', { line: `${method} ${url} HTTP/1.1`, headers })
    try {
      await pipeline(await this.#options.link.read('POST', path, socket), socket)
    } catch {
      socket.destroy()
    }
  }

  async #forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { link, rules, admission } = this.#options
    const { method = 'GET', url = '' } = request
    const route = `${method} ${url.split('?')[0]}`
    const disconnected = new AbortController()
    response.once('close', () => disconnected.abort())
    const bodyText = await text(request)
    const body: unknown = bodyText === '' ? undefined : JSON.parse(bodyText)
    // The "Remember this for all jobs?" prompt changes a setting, and settings are stored locally.
    if (route === 'PUT /v1/privacy')
      return void response.end(JSON.stringify(await rules.saveOnly((body as { only: string }).only)))
    if (route === 'POST /v1/privacy/secrets' && link.isDeputy)
      return void response.end(JSON.stringify(await rules.allowSecrets((body as { allow: string[] }).allow)))
    if (route === 'GET /v1/privacy') {
      const { only } = await link.call<{ only: string }>('GET', url)
      return void response.end(JSON.stringify({ only: onlyToSend(await rules.only(), only, link.host) ?? only }))
    }
    if (link.isDeputy && REMOVAL_ROUTE.test(route)) await this.#downloadBeforeRemoval(url)
    // Commands offer every login that they find. A deputy gets only those that `DeputyAdmission` gives it.
    if (link.isDeputy && LOGIN_ROUTE.test(route)) return void response.end(JSON.stringify({ kept: true }))
    const { upload, logins } = SUBMISSION.test(route)
      ? await this.#upload(body as Submission, disconnected.signal)
      : { upload: undefined, logins: await this.#loginsFor(route, url, body) }
    const hostBody = JSON.stringify(await this.#rewriteBodyForHost(route, body))
    if (logins !== undefined) await admission?.give(logins)
    if (upload !== undefined) this.mayHaveSubmitted = true
    const hostResponse = await link.send(method, url, hostBody, disconnected.signal)
    // 500 and 503 can also mean that the host's node stopped halfway.
    if (upload !== undefined)
      this.mayHaveSubmitted = hostResponse.status < 400 || [500, 503].includes(hostResponse.status)
    const headers = Object.fromEntries(Object.entries(hostResponse.headers).filter(([name]) => name !== ':status'))
    if (hostResponse.headers['content-type']?.startsWith('application/json') !== true) {
      response.writeHead(hostResponse.status, headers).flushHeaders()
      return await pipeline(hostResponse.body, response)
    }
    const view = JSON.parse(await text(hostResponse.body)) as View
    if (upload !== undefined) {
      if (hostResponse.status < 400) {
        await this.#options.results.saveMachine(link, 'submission')
        if (route === 'POST /v1/services') await this.#options.results.saveMachine(link, 'service')
      }
      const notes = view.archive ?? view
      notes.leftOut = [...upload.leftOut, ...(notes.leftOut ?? [])]
      if (upload.warnings.size > 0) notes.uploadWarnings = [...upload.warnings, ...(notes.uploadWarnings ?? [])]
    }
    if (RESULT_ROUTE.test(route) && view.code === DeputyErrorCode.deleted)
      this.downloadFailure = new CliError(
        ExitCode.badResult,
        view.code,
        plain(view.message ?? ''),
        plain(view.hint ?? '')
      )
    await this.#downloadResults(route, view, (body as View | undefined)?.output !== undefined)
    const local = JSON.parse(this.#withLocalPaths(view)) as View
    if (RESULT_ROUTE.test(route)) markDeleted(local, link.host)
    response.writeHead(hostResponse.status, headers).end(JSON.stringify(local))
  }

  async #rewriteBodyForHost(route: string, body: unknown): Promise<unknown> {
    const { rules, results } = this.#options
    const { output, caBundle, jobs = [] } = (body ?? {}) as { output?: string; caBundle?: string; jobs?: JobContents[] }
    if (caBundle !== undefined)
      throw new UnsupportedOnHostError(`the CA bundle ${caBundle}`, 'log in to the host, and submit there')
    // This route warns if strangers could see a job's files. A user who has limited the providers with the `only`
    // setting needs no such prompt, so no jobs are checked.
    if (route === 'POST /v1/privacy/check')
      return {
        jobs: jobs.length > 0 && (await rules.only()) === '' ? await Promise.all(jobs.map(withInputsAsData)) : []
      }
    if (output === undefined) return body
    await checkResultFolder(output)
    return { ...(body as object), output: await results.hostFolder(output) }
  }

  /** A deputy deletes logins when work ends, so requests that take up ended work need them again. */
  async #loginsFor(route: string, path: string, body: unknown): Promise<NeededLogins | undefined> {
    const { link, admission } = this.#options
    const { uploadTo } = (body ?? {}) as JobSources
    if (RESULT_ROUTE.test(route) && uploadTo !== undefined) return await admission?.admit([{ uploadTo }])
    if (!RESUME_ROUTE.test(route) || admission === undefined) return undefined
    const jobs = await link.call<JobSources[]>('GET', withArgument('/sources', path))
    // The user's token goes only to her own hub, whichever the host names.
    const hub = namedHub(process.env)
    return await admission.admit(
      jobs.map(({ image, data = [] }) => ({ image, data: data.map((set) => ({ ...set, hub })) }))
    )
  }

  async #upload(body: Submission, signal: AbortSignal): Promise<{ upload: Upload; logins: NeededLogins | undefined }> {
    const { link, rules, admission, results, note } = this.#options
    this.followCommand = undefined
    // The jobs of workloads notify nobody.
    if ('source' in body) rules.applyNotifySetting(body)
    if (isService(body)) body.timeZone = localTimeZone()
    const jobs = partsOf(body).map(({ job }) => job)
    for (const job of jobs.filter(({ only }) => only === undefined)) {
      const localRule = await rules.only()
      if (localRule === '') break
      const only = onlyToSend(localRule, (await link.call<{ only: string }>('GET', '/v1/privacy')).only, link.host)
      if (only !== undefined) job.only = only
    }
    await rules.checkHost(body)
    if (!rules.strict) for (const job of jobs) job.strict ??= false
    if (!rules.inPlace) for (const job of jobs) job.inPlace ??= false
    // `upload.add` rewrites the paths.
    const roots = partsOf(body).map(({ job, folder }) => ({ job, root: uploadRoot(folder.dir, job) }))
    const fetchMaxBytes = async (): Promise<number> =>
      (await link.call<{ settings: { maxArchiveBytes: number } }>('GET', '/v1/provider')).settings.maxArchiveBytes
    const upload = new Upload(link.root, { digests: results.digestsOf(roots[0]?.root ?? ''), signal, fetchMaxBytes })
    await upload.add(body)
    await rules.checkDatasets(jobs, [...upload.files])
    let allow: string[] = []
    if (link.isDeputy) {
      const commits = roots.flatMap(({ job, root }) => secretsOfCommit(root, job.repository))
      const findings = [...commits, ...(await searchPaths([...upload.files]))]
      allow = await rules.checkSecrets(
        findings,
        roots.flatMap(({ root }) => root || [])
      )
    }
    const logins = await admission?.admit(jobs, footprintOf(upload.snapshots))
    this.hasSent = true
    if (allow.length > 0) await link.call('POST', '/v1/privacy/secrets', JSON.stringify({ allow }))
    const claim = async () => await link.call<FileEntry[]>('POST', '/snapshots', JSON.stringify(upload.snapshots))
    const missing = await claim()
    if (link.isDeputy && upload.datasets.length > 0) await link.call('PUT', '/copies', JSON.stringify(upload.datasets))
    const size = bytes(missing.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0))
    note(`uploading ${missing.length} of ${count(upload.files.size, 'file')} to ${link.host}, ${size}`)
    const sendFiles: SendFiles = async (content) => await link.call('PUT', '/files', content)
    if (await upload.send(body, missing, sendFiles)) await claim()
    return { upload, logins }
  }

  /**
   * Downloads the results of a job, or of a workload that has ended.
   * @param isCopy whether the request named another directory than the work's own
   */
  async #downloadResults(route: string, view: View, isCopy: boolean): Promise<void> {
    const { job, name, state, output, providers = [] } = view
    const [, , kind = ''] = route.split('/')
    if (FOLLOW_COMMANDS[kind] === undefined || output === undefined) return
    this.followCommand = `swarm ${FOLLOW_COMMANDS[kind]} ${plain(job ?? name ?? '')}`
    if (state === 'running' && WORKLOAD_ROUTE.test(route) && !this.#hasNotedRunning) {
      this.#hasNotedRunning = true
      const { note, link } = this.#options
      note(`the results are still on ${link.host}; \`show\` and \`watch\` download them once the work has ended`)
    }
    if (kind === 'jobs' ? !RESULT_ROUTE.test(route) : state === 'running') return
    await this.#options.results.download(output).catch((cause: Error) => {
      const problem = `the results could not be downloaded from ${this.#options.link.host}: ${plain(cause.message)}`
      const hint = `they are still there; try again: ${this.followCommand}`
      this.downloadFailure = new CliError(ExitCode.badResult, 'ERR_HOST_DOWNLOAD', problem, hint, { cause })
      throw this.downloadFailure
    })
    const isPartialCopy = isCopy && providers.some(({ reason }) => reason !== '')
    if (!isPartialCopy) await this.#markCollected({ route: `/v1/${kind}/${job ?? name}`, folder: output })
  }

  /** A removed workload's results are kept, but no command could fetch them from a deputy afterwards. */
  async #downloadBeforeRemoval(path: string): Promise<void> {
    const { status, body } = await this.#options.link.send('GET', path)
    const view = JSON.parse(await text(body)) as View
    // The removal itself deals with a workload that is unknown, damaged or running.
    if (status < 400 && view.state !== 'running') await this.#downloadResults(`GET ${path}`, view, false)
  }

  /** A failure counts, because the deputy may have deleted the result just before the download. */
  async #markCollected(collected: Collected): Promise<void> {
    const { link } = this.#options
    if (!link.isDeputy) return
    await link.call('POST', withArgument('/collected', collected)).catch((cause: Error) => {
      const problem = `${link.host} did not confirm the download: ${plain(cause.message)}`
      const hint = `try again: ${this.followCommand}`
      this.downloadFailure = new CliError(ExitCode.badResult, 'ERR_HOST_DOWNLOAD', problem, hint, { cause })
      throw this.downloadFailure
    })
  }

  #withLocalPaths(view: View): string {
    const { link, results } = this.#options
    const prefix = new RegExp(`${RegExp.escape(link.root)}/(?:results|${SNAPSHOTS_FOLDER})/[0-9a-f]{32}`, 'g')
    const { output = '' } = view
    const folder = output && results.localFolder(output)
    return JSON.stringify(view, (_, value: unknown) => {
      if (typeof value !== 'string') return value
      const isResult = output !== '' && `${value}/`.startsWith(`${output}/`)
      return isResult ? folder + value.slice(output.length) : value.replaceAll(prefix, '')
    })
  }
}

/** Marks a downloaded result as incomplete if its files exist on neither machine. */
function markDeleted(view: View, host: string): void {
  const { job, upload, providers = [], hazards = [] } = view
  // The result was uploaded to a bucket, so no local files are expected.
  if (upload !== undefined) return
  const retryCommand = `swarm --on ${host} job result ${job} --output DIR`
  const deleted = providers.filter(
    ({ folder, sizeBytes, reason }) => reason === '' && folder !== '' && sizeBytes > 0 && !existsSync(folder)
  )
  for (const provider of deleted)
    provider.reason = `its files are neither here nor on ${host}; try to unpack them again: ${retryCommand}`
  if (deleted.length > 0) view.hazards = [...judge(missingFiles(deleted)), ...hazards]
}

/**
 * Lists a map's input files as datasets. The host cannot tell which inputs are files, but must warn before untrusted
 * providers receive them.
 */
async function withInputsAsData(job: JobContents): Promise<JobContents> {
  // Invalid inputs are reported later, on submission.
  const files = inputFiles(await findSources(job.inputs, { from: job.from }).catch(() => []))
  return { ...job, inputs: [], data: [...job.data, ...files.map(({ name, path }) => ({ name, path }))] }
}
