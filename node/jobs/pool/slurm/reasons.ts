/** Explains why a Slurm job is pending or has failed. */

/**
 * Slurm accepts jobs with these reasons, but leaves them pending forever. InvalidAccount is not listed: without
 * accounting, it can resolve itself.
 */
const PERMANENT_REASONS =
  /^(?:Partition(?:TimeLimit|Config)|BadConstraints|DependencyNeverSatisfied|InvalidQOS|\w+NotAllowed|(?:QOS|Assoc)(?:Max\w+Per(?:Job|Node)|Min)\w*)$|requeued.held/

const MEANINGS: ReadonlyArray<readonly [RegExp, string]> = [
  [/^PartitionTimeLimit$|MaxWallDuration/, '--time is longer than the cluster allows'],
  [/^(?:QOS|Assoc)(?:Max\w+Per(?:Job|Node)|Min)/, 'the request is outside the limits of your QOS or account'],
  [/^(?:QOS|Assoc)\w*(?:Max|Grp|Limit)/, 'a limit of your QOS or account is used up'],
  [/^PartitionConfig$/, '--time or the size exceeds the limits of the partition; see sinfo'],
  [/^Resources$/, 'the cluster is full'],
  [/^Priority$/, 'other jobs are ahead in the queue']
]

const MAX_CHARS = 400

export function isPendingForever(reason: string): boolean {
  return PERMANENT_REASONS.test(reason)
}

export function pendingText(reason: string): string {
  const meaning = MEANINGS.find(([pattern]) => pattern.test(reason))?.[1]
  return meaning === undefined ? reason : `${meaning} (${reason})`
}

/** The first Swarm or Node.js error in a log, with its hint. Later errors are its consequences. */
export function errorIn(log: string): string | undefined {
  const [, message, hint] = /^(?:error|\w*Error(?: \[\w+\])?): (.*)(?:\n→ (.*))?/m.exec(log) ?? []
  // Drop the advice on running without a token, because the data directory that it names no longer exists.
  return message && oneLine([message.replace(/; to run this node without a token.*/, ''), hint ?? []].flat().join('; '))
}

export function lastLine(log: string): string {
  return oneLine(log.trimEnd().split('\n').at(-1) ?? '')
}

function oneLine(text: string): string {
  return text.replaceAll(/\p{C}/gu, ' ').slice(0, MAX_CHARS)
}
