/**
 * The options and events of `RayLease`. Each lease has a sandbox with a Ray node, or with only the job's program if the
 * job does not use Ray.
 */
import type { PythonEnvironment } from '../environment/python.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import type { ImageSettings } from '../image/settings.ts'
import type { SandboxParts } from '../sandbox/spec.ts'
import type { StartMessage } from './ray/launcher.ts'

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
  /** Whether Ray comes from the job's image, and so starts once the image is ready. Default false. */
  isRayInImage?: boolean
  /** Whether the job's image or packages may have another version of Ray than this host. Default false. */
  mayBeOtherRay?: boolean
  /** Whether Ray may start on demand, in which case it is not preloaded. Default false. */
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
   * The job's environment variables, as in `DriverOptions`. Passing them lets the job use Ray's prestarted workers,
   * which saves 0.85 s.
   */
  env?: Record<string, string>
  /**
   * Whether the job can continue with fewer members. Ray then detects a lost member sooner, and Ray Train uses shorter
   * timeouts. Default false.
   */
  elastic?: boolean
  /** Whether Ray must wait for a silent member as long as Swarm does. Default false. */
  ridesOutOutages?: boolean
  /** Whether workers may join the running job. Ray Data then waits for them without a limit. Default false. */
  addsWorkers?: boolean
  /**
   * Whether every member runs the job's command (`--per-node`). Ray then yields the CPUs to it, and starts no worker
   * until a driver connects. Default false.
   */
  perNode?: boolean
  /**
   * Defers Ray's start until `demand` is called, and resolves once programs can start. Needs `mayBeOnDemand`. Default
   * false.
   */
  onDemand?: boolean
  /** Like `onDemand`, for a worker that joins a running job. Its programs cannot start Ray. Default false. */
  joinsLater?: boolean
  /** Whether the head has no workers. With `onDemand`, a connection to its port then reports `wanted`. */
  isAlone?: boolean
  /**
   * Whether the job's program starts while Ray is still starting. Ray's helper processes are then delayed. Default
   * false.
   */
  programAhead?: boolean
  /**
   * Whether Ray prestarts a worker. Set it to false if the job may install other versions of packages that Ray imports,
   * because that worker would keep the original versions. Default true.
   */
  workerAhead?: boolean
  /** Whether the prestarted worker imports Ray Data, if the job's environment has it. Default false. */
  importsDataAhead?: boolean
  autoscaler?: StartMessage['autoscaler']
  leadFiles?: StartMessage['leadFiles']
  /** Further labels, such as `{'swarm/region': 'eu'}`. */
  labels?: Record<string, string>
  /** The image to run Ray from. */
  image?: ImageSettings | undefined
  /**
   * Resolves once the job's packages are installed, with whether they include Ray. Awaited if `mayBeOtherRay` is set.
   */
  hasRayPackage?: Promise<boolean>
  /** How long Ray may take to start. Default 60 s. */
  timeoutMs?: number
}

/** What a worker needs to know. */
export interface WorkerOptions extends StartOptions {
  /** This member's address in the job's network, such as `100.64.0.2`. */
  nodeIp: string
}

/** A component whose exit fails the lease. Output can still be packed afterwards, unless it was the sandbox. */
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
  /** A component has exited. Emitted at most once per lease, and never after `stop`. */
  | { type: 'died'; part: RayPart; reason: string }
