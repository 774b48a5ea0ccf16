/** Refusals in the user's words. Messages and the API keep the protocol's codes and fields. */
import { RefusalCode } from '../messages/messages.ts'
import { ownValue } from '../own-value.ts'

/** For the codes that are not plain words already. */
const LABELS: Readonly<Record<string, string>> = Object.freeze({
  [RefusalCode.notAllowed]: 'not allowed',
  [RefusalCode.gpuModel]: 'GPU model',
  [RefusalCode.gpuMemory]: 'GPU memory',
  [RefusalCode.gpuCount]: 'GPU count',
  [RefusalCode.gpuCompute]: 'GPU generation',
  [RefusalCode.claimed]: 'claimed GPUs',
  [RefusalCode.cpus]: 'CPU cores',
  [RefusalCode.term]: 'time limit',
  [RefusalCode.archive]: 'upload size',
  [RefusalCode.hub]: 'model hub',
  [RefusalCode.forget]: 'deletion',
  [RefusalCode.only]: 'privacy',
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

/** The fields whose values mean nothing without a noun. */
const NOUNS: Readonly<Record<string, string>> = Object.freeze({
  python: 'Python ',
  ray: 'Ray ',
  region: 'region ',
  index: 'index ',
  compute: 'compute capability '
})

/** The fields of refusals whose code says it all. */
const SILENT_FIELDS: ReadonlySet<string> = new Set([
  'units',
  'requester',
  'job',
  'attempt',
  'hold',
  'holds',
  'leaseEnd'
])

/** Rewords `python: asked 3.13, have 3.12` as `needs Python 3.13, has 3.12`. Empty if it adds nothing to the code. */
export function mismatchWords(example: string): string {
  const [, field, asked, have = ''] = /^([\w.]+): (?:asked (.*?), )?have (.*)$/s.exec(example) ?? []
  if (field === undefined) return example
  if (SILENT_FIELDS.has(field)) return ''
  if (asked === undefined || field === 'runtime') return have
  return `needs ${ownValue(NOUNS, field) ?? ''}${withUnit(field, asked)}, has ${withUnit(field, have)}`
}

function withUnit(field: string, value: string): string {
  if (!/^\d+$/.test(value)) return value
  if (field === 'termMs') return `${Number((Number(value) / 60_000).toFixed(1))} min`
  return field === 'archiveBytes' || field === 'diskMib' ? `${value} bytes` : value
}
