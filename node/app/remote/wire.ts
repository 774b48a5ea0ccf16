/** The wire protocol of `--on`: HTTP/2 over the standard input and output of one ssh session. */
import type { BucketLogin } from '../../files/buckets/logins.ts'

/** Begins the host's first line. Anything before it comes from the shell's startup files. */
export const GREETING = 'swarm-remote-1 '
/** Comes instead of the greeting, before the name of the login node that runs the account's node. */
export const ELSEWHERE = 'swarm-remote-elsewhere '

export interface Greeting {
  /** The version of the host's running node. */
  version: string
  /** The directory for snapshots and results. */
  root: string
  /** The hostname. A deputy sends none. */
  machine?: string
}

/** Large enough to fill a fast link with a long round trip. */
export const WINDOW_BYTES = 16 << 20
export const SESSION_OPTIONS = { maxSessionMemory: 1024, settings: { initialWindowSize: WINDOW_BYTES } }

export type Entry =
  | { type: 'folder'; path: string; mode?: number; mtimeMs?: number }
  | { type: 'link'; path: string; target: string; mtimeMs?: number }
  | { type: 'file'; path: string; sizeBytes: number; mode: number; mtimeMs: number; sha256?: string }
export type FileEntry = Extract<Entry, { type: 'file' }>

/** Snapshot entries, keyed by snapshot ID. Paths are absolute paths on the user's machine. */
export type Snapshots = Record<string, Entry[]>

/** The disk space of an upload, without the names or digests of its files. */
export interface Footprint {
  /** What the node copies or packs. */
  copyBytes: number
  /** The size of each file, by its opaque name in the host's cache. */
  files: Record<string, number>
}

/** All that a deputy learns about work before it accepts it. */
export interface Admission {
  footprint?: Footprint | undefined
  /** The origins of its buckets, registries and web servers. */
  servers: string[]
  /** For each model, the hub that the user has named. */
  hubs: Array<{ hub?: string | undefined }>
  usesApt: boolean
}

/** What a deputy gets with accepted work. A bucket's login has no keys if the work needs none. */
export interface Logins {
  buckets: Array<{ url: string; login: BucketLogin }>
  hubs: Array<{ token: string; hub?: string | undefined }>
  images: Array<{ image: string; login: string }>
}

/** Tells a deputy which snapshot holds a dataset. */
export interface DatasetSnapshot {
  name: string
  snapshot: string
}

/** Tells a deputy that a download is complete. */
export interface Collected {
  /** The API path of the job or workload, such as `/v1/maps/NAME`. */
  route: string
  folder: string
}

/** Requests that start a job or workload. */
export const SUBMISSION = /^POST \/v1\/(?:jobs|maps|studies|steps|services)$/

/** Adds a JSON-encoded query parameter. JSON can also carry file names that are not valid UTF-8. */
export function withArgument(path: string, argument: unknown): string {
  return `${path}?json=${encodeURIComponent(JSON.stringify(argument))}`
}
