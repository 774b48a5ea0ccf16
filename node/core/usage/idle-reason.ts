/** Why the GPUs of a job are idle. */
export const IdleReason = {
  /** The datasets are still downloading. */
  data: 'data',
  /** These members are waiting for others, which are computing. */
  behind: 'behind',
  /** No program has opened a GPU since the start. */
  unused: 'unused',
  /** The program computes on the CPU. */
  cpu: 'cpu',
  /** Something else, such as a download or a lock. */
  unknown: 'unknown'
} as const
export type IdleReason = (typeof IdleReason)[keyof typeof IdleReason]
