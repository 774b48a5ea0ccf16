import { DEFAULT_TERMS, MAX_RESTARTS, MAX_RETENTION_MS } from '../../../../protocol/limits.ts'
import { MINUTE_MS } from '../../text/duration.ts'
import { optional, setting } from '../definition.ts'
import * as kinds from '../kinds.ts'
import * as quantities from '../quantities.ts'

export const jobs = {
  phaseTimeoutMs: setting<number>({
    kind: quantities.duration(5000),
    default: DEFAULT_TERMS.phaseTimeoutMs,
    description: 'Timeout from lease to program start, in addition to the preparation time that providers declare'
  }),
  orphanMs: setting<number>({
    kind: quantities.duration(10_000),
    default: DEFAULT_TERMS.orphanMs,
    description:
      'How long a job can run while its requester is offline before a provider may stop it; at most one hour. With the default, friends keep a job that cannot restart until its time limit'
  }),
  measureGpus: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description:
      "Benchmark a stranger's GPUs for a few seconds before running the first job on them (in the open network, and before paying through a channel)"
  }),
  monthlyLimit: optional<string>({
    kind: kinds.money,
    defaultText: 'none',
    description:
      "The most that this node's jobs may spend in a calendar month (UTC), like 50USD; without it, they spend no money"
  }),
  restarts: setting<number>({
    kind: kinds.integer(0, 10_000),
    default: MAX_RESTARTS,
    description: 'Maximum consecutive restarts without progress for a job with `--min-nodes` that loses providers'
  }),
  strict: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: "Stop or fail this node's jobs on every known difference from the local run"
  }),
  inPlace: setting<boolean>({
    kind: kinds.booleanOrDirectories,
    default: true,
    description: "Run jobs at their project's path with your `$HOME`, and let `swarm run` apply their results"
  }),
  retentionMs: setting<number>({
    kind: quantities.duration(MINUTE_MS),
    default: MAX_RETENTION_MS,
    description:
      'How long a result is kept for its requester (providers allow at most 7 days), and the maximum time that the storage of a finished job is kept'
  }),
  historyDays: setting<number>({
    kind: quantities.days(1, 36_500),
    default: 1825,
    description: 'How long this node keeps its own finished jobs in its history'
  }),
  historyLogsMib: setting<number>({
    kind: quantities.mib(0, 100_000_000),
    default: 5120,
    description:
      "Disk limit for the logs of this node's finished jobs; the oldest logs are deleted first, and their jobs stay in `swarm job list`"
  })
}
