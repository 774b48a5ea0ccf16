/**
 * What `RayLease` needs to know. Each lease has a sandbox with a Ray node, or with nothing but the job's program if the job
 * uses no Ray.
 */
import type { PythonEnvironment } from '../environment/python.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import type { ImageSettings } from '../image/settings.ts'
import type { SandboxParts } from '../sandbox/spec.ts'

/** What the leases of a node share. */
export interface RayHost {
  privileged: Privileged
  environment: PythonEnvironment
  /** Whether Ray's last start on this host succeeded. False before the first one. */
  lastStartWorked: boolean
}

/** What the sandbox of a lease needs. */
export interface PrepareOptions extends Omit<SandboxParts, 'environment' | 'logFile' | 'source'> {
  /**
   * Host folder for the logs of this lease (`ray.log`). It has to exist, and the job cannot reach it.
   */
  logDir: string
  /** Makes a sandbox without Ray. `startHead` and `startWorker` then resolve at once. Default false. */
  withoutRay?: boolean
  /** Whether Ray is that of the job's image, and starts once the image is there. Default false. */
  isRayInImage?: boolean
  /** Whether the job's image or packages may have another version of Ray than this host. Default false. */
  mayBeOtherRay?: boolean
  /** Whether Ray may start on demand, so that it is not imported ahead. Default false. */
  mayBeOnDemand?: boolean
}

/** What a Ray node needs to know once the members are committed. */
export interface StartOptions {
  /** The token of the Ray cluster: 32 random bytes as hex. The head's member makes a new one for each attempt. */
  token: string
  /** The head's address in the job's network, `100.64.255.1`. A head uses it as its own address too. */
  headAddress: string
  /** The peer id of this provider. Ray's node gets it as a label and as a resource. */
  provider: string
  /**
   * The job's own variables, as in `DriverOptions`. Only with them can the job use the workers that Ray starts ahead,
   * which saves 0.85 s.
   */
  env?: Record<string, string>
  /**
   * Whether the job can go on with fewer members. Ray then notices a loss sooner, and Ray Train waits less. Default
   * false.
   */
  elastic?: boolean
  /**
   * Whether every member runs the job's command (`--per-node`). Ray then leaves the cores to it, and starts no worker
   * before a driver connects. Default false.
   */
  perNode?: boolean
  /** Leaves Ray's start to `demand`, and resolves once programs can start. Needs `mayBeOnDemand`. Default false. */
  onDemand?: boolean
  /** Whether the head has no workers. With `onDemand`, a connection to its port then reports `wanted`. */
  isAlone?: boolean
  /** Whether the job's program starts while Ray still does. Ray's helpers then wait for it. Default false. */
  programAhead?: boolean
  /**
   * Whether Ray starts a worker ahead. Not if the job may bring other versions of packages that Ray imports, because that
   * worker would keep Ray's own. Default true.
   */
  workerAhead?: boolean
  /** Whether the worker that Ray starts ahead imports Ray Data, if the job's environment has it. Default false. */
  importsDataAhead?: boolean
  /** Further labels, such as `{'swarm/region': 'eu'}`. */
  labels?: Record<string, string>
  /** The image whose Ray starts. */
  image?: ImageSettings | undefined
  /** Resolves once the job's packages are installed, with whether Ray is among them. `mayBeOtherRay` waits for it. */
  hasRayPackage?: Promise<boolean>
  /** How long Ray may take to start. Default 60 s. */
  timeoutMs?: number
}

/** What a worker needs to know. */
export interface WorkerOptions extends StartOptions {
  /** This member's address in the job's network, such as `100.64.0.2`. */
  nodeIp: string
}

/** A part without which a lease fails. Output can still be packed after the end of any of them but the sandbox. */
export type RayPart = 'raylet' | 'gcs_server' | 'ray' | 'sandbox'

/** What happens to a lease. */
export type RayEvent =
  /** Ray is imported, and can start at once. */
  | { type: 'ready' }
  /** Programs can start if they wait for Ray by themselves (see `DriverOptions.waitsForRay`). */
  | { type: 'open' }
  /** Something has tried to connect to a Ray that starts on demand. */
  | { type: 'wanted' }
  /** The head's GCS accepts connections, so workers and the driver can start. */
  | { type: 'listening' }
  /** Ray has started. */
  | { type: 'started' }
  /** A part has ended. This comes at most once for each lease, and never after `stop`. */
  | { type: 'died'; part: RayPart; reason: string }
