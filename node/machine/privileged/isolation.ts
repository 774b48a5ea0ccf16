/** What separates jobs from a host. It is found by trying, since hosts allow these in any combination. */
export interface Isolation {
  sandbox: 'full' | 'userns' | 'process'
  network: 'wireguard' | 'streams'
  /** Jobs run with another uid than the node. */
  hasOwnUser: boolean
  /** A mount namespace or Landlock keeps jobs from the host's files. */
  hidesFiles: boolean
  /**
   * Jobs have a network namespace. Without one, they reach whatever the host reaches. So do the jobs that get internet
   * access in the sandbox `userns`.
   */
  hasOwnNetwork: boolean
  /** A cgroup limits each job's memory. Without one, the node polls it. */
  limitsMemory: boolean
}

export const FULL_ISOLATION: Isolation = {
  sandbox: 'full',
  network: 'wireguard',
  hasOwnUser: true,
  hidesFiles: true,
  hasOwnNetwork: true,
  limitsMemory: true
}
