/**
 * Defines what a node's privileged operations may touch on the host. It is plain JSON, and fixed before the node reads
 * any input.
 */

/** A file or directory. */
export interface PolicyPath {
  /** The path as the node refers to it. */
  path: string
  /** The path with the owner's symlinks resolved. Root opens this without following any symlink. */
  real: string
}

/**
 * The kinds of directory that the node can write to. `layers` holds cached per-job environments, and `pythons` the
 * Pythons that a confined node installs.
 */
export type DirectoryKind = 'work' | 'layers' | 'images' | 'volumes' | 'datasets' | 'pythons' | 'deputies'

export interface Policy {
  /**
   * Whether the node runs without root's privileges. An unconfined node may mount any path read-only, because it picks
   * up new Pythons and pip settings at run time. It may also use a bubblewrap that mounts only by path, not by
   * descriptor.
   */
  isConfined: boolean
  directories: Record<DirectoryKind, PolicyPath[]>
  /**
   * The directories with the Python environments that Swarm manages. Root runs their Pythons, so a confined node must
   * be unable to create, rename or change them, except for their `layers` subdirectory.
   */
  environments: PolicyPath[]
  /** Other paths that sandboxes may see: Python installations, Swarm's code, and the paths in pip's settings. */
  readOnly: PolicyPath[]
  /** The UDP ports of tunnels and relays. */
  ports: { first: number; last: number }
  /** The host UID of a confined node. Datagrams that probe network paths are redirected only to this user's sockets. */
  nodeUid?: number
}
