/** User-facing text for refusals. Messages and the API keep the protocol's codes and fields. */
import { GPU_LIMIT_FIELD, RefusalCode, TIME_LIMIT_FIELD } from '../messages/messages.ts'
import { ownValue } from '../own-value.ts'
import type { MismatchFields, RefusalExample } from '../fit/mismatch.ts'
import { FIELD_LABELS } from '../fit/nvidia.ts'

/** Labels for the codes that are not already readable. */
const LABELS: Readonly<Record<string, string>> = Object.freeze({
  [RefusalCode.notAllowed]: 'not allowed',
  [RefusalCode.gpuModel]: 'GPU model',
  [RefusalCode.gpuMemory]: 'GPU memory',
  [RefusalCode.gpuCount]: 'GPU count',
  [RefusalCode.gpuCompute]: 'GPU generation',
  [RefusalCode.claimed]: 'claimed GPUs',
  [RefusalCode.cpus]: 'CPU cores',
  [RefusalCode.term]: 'time limit',
  [RefusalCode.limit]: 'GPU limit',
  [RefusalCode.archive]: 'upload size',
  [RefusalCode.hub]: 'model hub',
  [RefusalCode.egress]: 'internet',
  [RefusalCode.udp]: 'connection',
  [RefusalCode.noRuntime]: 'not ready',
  [RefusalCode.draining]: 'not offered',
  [RefusalCode.holdExpired]: 'too late',
  [RefusalCode.superseded]: 'outdated offer',
  [RefusalCode.notMember]: 'not a member',
  [RefusalCode.badRequest]: 'invalid offer'
})

export function refusalLabel(code: string): string {
  return ownValue(LABELS, code) ?? code
}

/** Prefixes for the fields whose bare values would be unclear. */
const VALUE_PREFIXES: Readonly<Record<string, string>> = Object.freeze({
  python: 'Python ',
  ray: 'Ray ',
  region: 'region ',
  index: 'index ',
  compute: 'compute capability '
})

/** Fields that add nothing to the refusal's code, and so are not shown. */
const HIDDEN_FIELDS: ReadonlySet<string> = new Set([
  'units',
  'requester',
  'job',
  'attempt',
  'hold',
  'holds',
  'leaseEnd'
])

/** Rewords `python: asked 3.13, have 3.12` as `needs Python 3.13, has 3.12`. Empty if it adds nothing to the code. */
export function rewordMismatch({ example, mismatch }: RefusalExample): string {
  if (mismatch === undefined) return example
  const { field, asked, have } = mismatch
  // The example of a labeled field is already in the user's words.
  if (field === '' || Object.hasOwn(FIELD_LABELS, field)) return example
  if (HIDDEN_FIELDS.has(field)) return ''
  if (field === GPU_LIMIT_FIELD) return `needs ${asked} ${asked === '1' ? 'GPU' : 'GPUs'}, and your limit is ${have}`
  if (field === TIME_LIMIT_FIELD) return `needs ${withUnit(field, asked)}, and the limit is ${withUnit(field, have)}`
  if (asked === '' || field === 'runtime') return have
  return `needs ${ownValue(VALUE_PREFIXES, field) ?? ''}${withUnit(field, asked)}, has ${withUnit(field, have)}`
}

export const OVER_GPU_LIMIT =
  'the job is larger than the network allows one person; ask for fewer GPUs, or ask an admin to run: swarm network limit NAME --gpus N'
export const OVER_TIME_LIMIT =
  'the job is longer than the network allows; ask for less time, or ask an admin to run: swarm network limit --max-time TIME'

/** Says that a managed network's limit rules the job out. Undefined for any other refusal. */
export function overLimitText(code: string, mismatch: MismatchFields | undefined): string | undefined {
  if (code !== RefusalCode.limit && mismatch?.field !== TIME_LIMIT_FIELD) return undefined
  const advice = code === RefusalCode.limit ? OVER_GPU_LIMIT : OVER_TIME_LIMIT
  return `${advice} (${rewordMismatch({ example: '', ...(mismatch && { mismatch }) })})`
}

function withUnit(field: string, value: string): string {
  if (!/^\d+$/.test(value)) return value
  if (field === 'termMs' || field === TIME_LIMIT_FIELD) return `${Number((Number(value) / 60_000).toFixed(1))} min`
  return field === 'archiveBytes' || field === 'diskMib' ? `${value} bytes` : value
}
