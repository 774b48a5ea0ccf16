/** What the verbs of one node may touch on the host. It is plain JSON, and fixed before the node reads any input. */

/** A file or directory. */
export interface Place {
  /** As the node names it. */
  path: string
  /** The same without the owner's links. Root opens this, and follows no link on the way. */
  real: string
}

/** What the node keeps in a directory that it can write to. `pythons` are those that a confined node installs. */
export type DirectoryKind = 'work' | 'layers' | 'images' | 'volumes' | 'datasets' | 'pythons'

export interface Policy {
  /**
   * An unconfined node may show any path read-only, because it picks up new Pythons and pip settings while it runs. It may
   * also use a bubblewrap that mounts only by name.
   */
  isConfined: boolean
  directories: Record<DirectoryKind, Place[]>
  /**
   * The directories with managed environments. Root runs their Pythons, so a confined node must be unable to create, rename
   * or change them, except for `layers` in them.
   */
  environments: Place[]
  /** What else sandboxes may see: the installations of Pythons, and the paths in pip's settings. */
  readOnly: Place[]
  /** The UDP ports of tunnels and relays. */
  ports: { first: number; last: number }
  /** The host uid of a confined node. Path probes go only to its sockets. */
  nodeUid?: number
}
