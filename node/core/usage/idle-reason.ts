/** Why the GPUs of a job are idle. */
export const IdleReason = {
  /** The data sets have not come yet. */
  data: 'data',
  /** Other members compute, and these wait for them. */
  behind: 'behind',
  /** No program has opened a GPU since the start. */
  unused: 'unused',
  /** The program computes on the CPU. */
  cpu: 'cpu',
  /** Something else, such as a download or a lock. */
  unknown: 'unknown'
} as const
export type IdleReason = (typeof IdleReason)[keyof typeof IdleReason]
