/** The public types of `swarm/client`. They depend on neither zod nor Swarm's internals. */
import type { JobFields, JobState, MapState, Operations, ServiceState, StudyState } from './types.ts'

/** The input of an API operation: everything except its response (`answer`). */
export type Asked<Name extends keyof Operations> = Omit<Operations[Name], 'answer'>

/** The fields of a map: its `inputs`, as for `swarm map`, and the `job` to run for each. */
export type MapFields = Omit<Operations['POST /v1/run/map']['body'], 'folder' | 'alsoFrom' | 'imports' | 'callerPython'>
/** The fields of a study file. */
export type StudyFields = Omit<Operations['POST /v1/run/study']['body'], 'folder'>
/** The fields of a service file, or the name of a `model`. */
export type ServiceFields = Omit<Operations['POST /v1/run/service']['body'], 'folder'>

/**
 * A connection to a node, which runs programs locally or on remote providers. Paths are relative to the current directory,
 * which is also uploaded as the working directory unless `workingDir` is set. All errors are instances of `SwarmError`.
 */
export interface Swarm {
  /** The path of the node's socket. */
  readonly socket: string
  /** Runs a program. */
  run: (job: JobFields) => Promise<Job>
  /** Returns an existing job, submitted by this client or by `swarm run`. */
  job: (id: string) => Job
  /** Runs a program over many files, lines or numbers. Reusing a name processes only the remaining pieces. */
  map: (fields: MapFields) => Promise<Work<MapState>>
  /** Starts a hyperparameter study. Reusing a name resumes that study. */
  tune: (fields: StudyFields) => Promise<Work<StudyState>>
  /** Serves a model or an HTTP server. Reusing a name updates that service without downtime. */
  serve: (fields: ServiceFields) => Promise<Work<ServiceAddress>>
  /** Calls any API operation by name, such as `GET /v1/jobs/:job`. Non-JSON responses are returned as bytes. */
  call: <Name extends keyof Operations>(
    name: Name,
    ...input: object extends Asked<Name> ? [asked?: Asked<Name>] : [asked: Asked<Name>]
  ) => Promise<Operations[Name]['answer']>
}

/** A running or finished job. It keeps running if your process exits. */
export interface Job {
  /** The job ID, as accepted by `swarm job`. */
  readonly id: string
  state: () => Promise<JobState>
  /** Streams the program's log line by line, from the beginning until it exits. */
  logs: () => AsyncIterableIterator<string>
  /**
   * Resolves once the program has succeeded and its output files are downloaded.
   * @throws JobFailedError otherwise
   */
  wait: () => Promise<JobState>
  /** Waits until the job has ended in any way, and lists the downloaded files. Warns if some are missing. */
  files: () => Promise<ResultFile[]>
  /** Stops the job. Resolves once stopping has started. */
  stop: () => Promise<JobState>
}

/** An output file of a job. */
export interface ResultFile {
  /** The local path. */
  path: string
  /** The path relative to the job's output directory or working directory. */
  name: string
  sizeBytes: number
  /** The provider that produced the file. */
  provider: string
}

/** A map, a study or a service. It keeps running if your process exits. */
export interface Work<State> {
  readonly name: string
  state: () => Promise<State>
  /**
   * Resolves once a map or a study is complete, or a service is ready.
   * @throws SwarmError if that does not happen
   */
  wait: () => Promise<State>
  /** Stops the workload and its jobs. */
  stop: () => Promise<void>
}

/** A service's state and its local endpoint. */
export interface ServiceAddress extends ServiceState {
  /** The OpenAI-compatible base URL for all models on this node. Requests are routed by model name. */
  address: string
  key: string
}
