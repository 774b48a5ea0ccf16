/**
 * Validates values that become file names, timer or table keys, or terminal output. Invalid messages are rejected on
 * arrival, so no other code has to handle a job called `../x` or `constructor`.
 */
import type { Malformed } from '../errors.ts'
import type { Blob, Commit, Message, Outcome, ProgramReport, Requirements, Loss, Reason } from './messages.ts'
import { MAX_POOL_PROVIDERS, type PoolStatus } from './pool.ts'
import { isCurve, MAX_BATCH_CURVES, type ScalarBatch } from './scalars.ts'
import type { Address, Payee, Payment, Voucher } from './payment.ts'

/** A job's id: `j-` and 16 lower-case hex digits. */
export const JOB_PATTERN = /^j-[0-9a-f]{16}$/
/** A SHA-256 digest in lower-case hex. */
export const DIGEST_PATTERN = /^[0-9a-f]{64}$/
/**
 * Peer ids are base58 or base32. This pattern allows more than these, but nothing that has a meaning in a path or on a
 * terminal.
 */
const PEER_PATTERN = /^[0-9A-Za-z_-]{1,128}$/
/** Refusal codes and end causes. Newer versions may add more, but all are lower-case words joined by dashes. */
const WORD_PATTERN = /^[a-z]{1,32}(-[a-z]{1,32}){0,3}$/
/** A signal such as `SIGKILL`, or empty. */
const SIGNAL_PATTERN = /^[A-Z0-9+]{0,16}$/
/** Unit IDs are printed and compared, so they are limited to printable ASCII. */
const UNIT_PATTERN = /^[!-~]{1,128}$/
/** A program family, the name under which the speeds of runs are compared. */
export const FAMILY_PATTERN = /^[!-~]{1,64}$/
/** An image registry host: `docker.io`, `ghcr.io`, `registry.example:5000`. */
export const REGISTRY_PATTERN = /^([a-z0-9][a-z0-9.-]{0,252}|\[[0-9a-f:.]{2,45}\])(:\d{1,5})?$/
/** Image names are printed, so they must not contain control characters. */
const IMAGE_NAME_PATTERN = /^[^\0-\x1f\x7f-\x9f]{1,512}$/
const CURRENCY_PATTERN = /^[A-Z]{3,8}$/
const LIMIT_UNIT_PATTERN = /^(credits|[A-Z]{3,8})$/
const CHAIN_PATTERN = /^[a-z][a-z0-9-]{0,31}$/
/** Lower case only. Otherwise one on-chain channel could have several accounts on this node. */
const ADDRESS_PATTERN = /^0x[0-9a-f]{40}$/
const VOUCHER_SIGNATURE_PATTERN = /^0x[0-9a-f]{130}$/
/** A bid's speed notes (requesters' signed measurements of the provider's speed) beyond this many are ignored. */
export const MAX_SPEED_NOTES = 4
/** The length of an X25519 key, a preshared key and a Ray token. */
const SECRET_BYTES = 32

/** Returns the first invalid field of a decoded body, or undefined. Optional fields may be absent. */
export function shapeProblem(body: Message): Malformed | undefined {
  if ('job' in body && !JOB_PATTERN.test(body.job)) return malformed(body, 'job', 'is not j- and 16 hex digits')
  if (
    'units' in body &&
    !body.units.every((unit) => isSafeKey(UNIT_PATTERN, typeof unit === 'string' ? unit : unit.unit))
  )
    return malformed(body, 'units', 'is not plain ASCII')
  if ('cause' in body && !isSafeKey(WORD_PATTERN, body.cause)) return malformed(body, 'cause', 'is not a cause')
  if (body.type === 'leaseEnd' && !hasValidCode(body)) return malformed(body, 'reasonCode', 'is not a code')
  const wrongOutcome = 'outcome' in body ? outcomeProblem(body, 'outcome', body.outcome) : undefined
  return wrongOutcome ?? partiesProblem(body) ?? paymentProblem(body) ?? typeSpecificProblem(body)
}

function typeSpecificProblem(body: Message): Malformed | undefined {
  switch (body.type) {
    case 'refusal':
      return isSafeKey(WORD_PATTERN, body.code) ? undefined : malformed(body, 'code', 'is not a code')
    case 'heartbeat':
      return body.held && outcomeProblem(body, 'held.outcome', body.held.outcome)
    case 'termAnswer':
      return body.limit === undefined || isSafeKey(WORD_PATTERN, body.limit.by)
        ? undefined
        : malformed(body, 'limit.by', 'is not a code')
    case 'award':
      return blobProblem(body, 'archive', body.archive) ?? imageNeedProblem(body, body.needs)
    case 'commit':
      return (
        blobProblem(body, 'archive', body.archive) ??
        blobProblem(body, 'requirements', body.requirements) ??
        commandProblem(body) ??
        datasetsProblem(body) ??
        imageProblem(body) ??
        lossesProblem(body, body.amendment?.lost ?? []) ??
        peersProblem(body, 'storage', body.storage) ??
        peersProblem(body, 'members', [...body.members.map(({ peer }) => peer), body.head, body.driver])
      )
    case 'leaseEnd':
      return body.output && blobProblem(body, 'output', body.output)
    case 'result':
      return (
        blobProblem(body, 'log', body.log, true) ??
        body.outputs.map(({ blob }) => blobProblem(body, 'outputs.blob', blob)).find((problem) => problem) ??
        peersProblem(body, 'outputs.peer', [...body.outputs.map(({ peer }) => peer), ...body.holders]) ??
        (body.scalars && curvesProblem(body, 'scalars.curves', body.scalars)) ??
        (body.lastReport && metricsProblem(body, 'lastReport.metrics', body.lastReport))
      )
    case 'tunnelOffer':
      return (
        secretProblem(body, 'presharedKey', body.presharedKey) ??
        secretProblem(body, 'publicKey', body.publicKey) ??
        secretProblem(body, 'token', body.token, true)
      )
    case 'introduction':
      return peersProblem(body, 'to', [body.to, body.at])
    case 'introductionUsed':
      return peersProblem(body, 'to', [body.to])
    case 'jobOffer':
      return peersProblem(body, 'introduceAt', body.introduceAt ?? []) ?? imageNeedProblem(body, body.needs)
    case 'poolStatus':
      return poolProblem(body)
    case 'poolDemand':
      return imageNeedProblem(body, body.needs)
    case 'progress':
      return metricsProblem(body, 'metrics', body)
    case 'scalars':
      return curvesProblem(body, 'curves', body)
    case 'speedNote':
      return FAMILY_PATTERN.test(body.family) && body.stepsPerSecond > 0
        ? peersProblem(body, 'provider', [body.provider])
        : malformed(body, 'family', 'is not a family with its speed')
    case 'unitTime':
      return DIGEST_PATTERN.test(body.commit) ? undefined : malformed(body, 'commit', 'is not 64 hex digits')
    case 'members':
      return lossesProblem(body, body.lost)
    case 'tunnelAnswer':
      return secretProblem(body, 'publicKey', body.publicKey) ?? secretProblem(body, 'token', body.token, true)
    default:
      return undefined
  }
}

/** Whether a string matches the pattern and is safe as an object key, unlike inherited names such as `constructor`. */
function isSafeKey(pattern: RegExp, text: string): boolean {
  return pattern.test(text) && !(text in Object.prototype)
}

function malformed({ type }: Message, field: string, reason: string): Malformed {
  return { field: `${type}.${field}`, reason }
}

const PARTIES = ['requester', 'provider', 'introducedBy'] as const

function partiesProblem(body: Message): Malformed | undefined {
  const parties = body as Partial<Record<(typeof PARTIES)[number], string>>
  return PARTIES.map((field) => optionalPeerProblem(body, field, parties[field])).find((problem) => problem)
}

type PaymentFields = Partial<{ needs: Requirements; payment: Payment; payer: Address; payee: Payee; voucher: Voucher }>

function paymentProblem(body: Message): Malformed | undefined {
  const { needs, payer, payee, voucher } = body as PaymentFields
  const payment = 'price' in body ? body.price?.payment : (body as PaymentFields).payment
  const check = (field: string, value: string | undefined, pattern: RegExp): Malformed | undefined =>
    value === undefined || pattern.test(value) ? undefined : malformed(body, field, `does not match ${pattern.source}`)
  return (
    check('needs.pays.currency', needs?.pays?.currency, CURRENCY_PATTERN) ??
    check('needs.pays.chain', needs?.pays?.chain, CHAIN_PATTERN) ??
    check('needs.limitUnit', needs?.limitUnit, LIMIT_UNIT_PATTERN) ??
    check('payment.currency', payment?.currency, CURRENCY_PATTERN) ??
    check('payment.chain', payment?.chain, CHAIN_PATTERN) ??
    check('payer', payer, ADDRESS_PATTERN) ??
    check('payee.receiver', payee?.receiver, ADDRESS_PATTERN) ??
    check('payee.authorizer', payee?.authorizer, ADDRESS_PATTERN) ??
    check('voucher.signature', voucher?.signature, VOUCHER_SIGNATURE_PATTERN)
  )
}

function poolProblem(body: PoolStatus): Malformed | undefined {
  const providers = [...body.idle, ...body.busy]
  if (providers.length > MAX_POOL_PROVIDERS) return malformed(body, 'idle', `has more than ${MAX_POOL_PROVIDERS} peers`)
  if (/\p{Cc}/u.test(body.pending + body.problem)) return malformed(body, 'problem', 'has control characters')
  return peersProblem(body, 'idle', providers)
}

function lossesProblem(body: Message, lost: Loss[]): Malformed | undefined {
  if (!lost.every(({ cause }) => isSafeKey(WORD_PATTERN, cause))) return malformed(body, 'lost.cause', 'is not a cause')
  if (!lost.every(hasValidCode)) return malformed(body, 'lost.reasonCode', 'is not a code')
  const peers = lost.map(({ peer }) => peer)
  return peersProblem(body, 'lost.peer', peers)
}

function hasValidCode({ reasonCode }: Reason): boolean {
  return reasonCode === undefined || isSafeKey(WORD_PATTERN, reasonCode)
}

function outcomeProblem(body: Message, field: string, outcome: Outcome | undefined): Malformed | undefined {
  if (outcome === undefined) return malformed(body, field, 'is required')
  if (!isSafeKey(WORD_PATTERN, outcome.cause)) return malformed(body, `${field}.cause`, 'is not a cause')
  if (!hasValidCode(outcome)) return malformed(body, `${field}.reasonCode`, 'is not a code')
  if (!SIGNAL_PATTERN.test(outcome.signal)) return malformed(body, `${field}.signal`, 'is not a signal')
  return optionalPeerProblem(body, `${field}.peer`, outcome.peer)
}

function blobProblem(body: Message, field: string, blob: Blob | undefined, mayBeEmpty = false): Malformed | undefined {
  if (blob === undefined || (mayBeEmpty && blob.sha256 === '')) return undefined
  return DIGEST_PATTERN.test(blob.sha256) ? undefined : malformed(body, `${field}.sha256`, 'is not 64 hex digits')
}

/** Dataset names become directory names in a sandbox. */
export const DATASET_PATTERN = /^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$/

/** Caps a job's datasets, because each costs every member a manifest and a directory. */
export const MAX_DATASETS = 32

function datasetsProblem(body: Commit): Malformed | undefined {
  const { data } = body
  if (data.length > MAX_DATASETS) return malformed(body, 'data', `has more than ${MAX_DATASETS} sets`)
  if (!data.every(({ name }) => DATASET_PATTERN.test(name))) return malformed(body, 'data.name', 'is not a name')
  if (new Set(data.map(({ name }) => name)).size !== data.length) return malformed(body, 'data.name', 'is there twice')
  if (data.some(({ manifest }) => manifest === undefined)) return malformed(body, 'data.manifest', 'is required')
  const holders = data.flatMap(({ keptBy }) => keptBy ?? [])
  if (holders.length > MAX_DATASETS) return malformed(body, 'data.keptBy', `has more than ${MAX_DATASETS} peers`)
  return (
    data.map(({ manifest }) => blobProblem(body, 'data.manifest', manifest)).find((problem) => problem) ??
    peersProblem(
      body,
      'data.keptBy',
      holders.map(({ peer }) => peer)
    )
  )
}

/** The command may be empty if there is an image, which can have an entrypoint. */
function commandProblem(body: Commit): Malformed | undefined {
  return body.command.length > 0 || body.image !== undefined ? undefined : malformed(body, 'command', 'is required')
}

function imageProblem(body: Commit): Malformed | undefined {
  const { image } = body
  if (image === undefined) return undefined
  if (image.manifest === undefined) return malformed(body, 'image.manifest', 'is required')
  if (!IMAGE_NAME_PATTERN.test(image.name)) return malformed(body, 'image.name', 'is not a name')
  return blobProblem(body, 'image.manifest', image.manifest)
}

function imageNeedProblem(body: Message, { image }: Requirements): Malformed | undefined {
  if (image === undefined) return undefined
  if (!DIGEST_PATTERN.test(image.list)) return malformed(body, 'needs.image.list', 'is not 64 hex digits')
  if (image.host === '' || REGISTRY_PATTERN.test(image.host)) return undefined
  return malformed(body, 'needs.image.host', 'is not a registry')
}

/** Names of metrics are printed, so they are plain ASCII without spaces. */
export const METRIC_PATTERN = /^[!-~]{1,64}$/
export const MAX_METRICS = 32

function metricsProblem(body: Message, field: string, { metrics }: ProgramReport): Malformed | undefined {
  const names = Object.keys(metrics)
  if (names.length > MAX_METRICS) return malformed(body, field, `has more than ${MAX_METRICS} names`)
  return names.every((name) => METRIC_PATTERN.test(name)) ? undefined : malformed(body, field, 'has a bad name')
}

function curvesProblem(body: Message, field: string, { curves }: ScalarBatch): Malformed | undefined {
  if (curves.length > MAX_BATCH_CURVES) return malformed(body, field, `has more than ${MAX_BATCH_CURVES} curves`)
  return curves.every(isCurve) ? undefined : malformed(body, field, 'has a bad curve')
}

function peersProblem(body: Message, field: string, peers: string[]): Malformed | undefined {
  return peers.every((peer) => isSafeKey(PEER_PATTERN, peer)) ? undefined : malformed(body, field, 'is not a peer id')
}

function optionalPeerProblem(body: Message, field: string, peer = ''): Malformed | undefined {
  return peer === '' ? undefined : peersProblem(body, field, [peer])
}

function secretProblem(body: Message, field: string, bytes: Uint8Array, mayBeEmpty = false): Malformed | undefined {
  if (bytes.length === SECRET_BYTES || (mayBeEmpty && bytes.length === 0)) return undefined
  return malformed(body, field, `has ${bytes.length} bytes, not ${SECRET_BYTES}`)
}
