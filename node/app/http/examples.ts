/**
 * Examples for the OpenAPI document. Values are derived from field names, so a new operation gets an example
 * automatically. `EXAMPLES` adds hand-written ones where that is not enough.
 */
import { all } from '../../core/schema.ts'

/** The subset of JSON Schema that is used to generate examples. */
interface Schema {
  type?: string | string[]
  const?: unknown
  enum?: unknown[]
  anyOf?: Schema[]
  oneOf?: Schema[]
  allOf?: Schema[]
  items?: Schema
  properties?: Record<string, Schema>
  required?: string[]
  additionalProperties?: Schema | boolean
  minimum?: number
}

const PEER = '12D3KooWRm8J3iL796zPFi2EtGGtUJn58AG67gcRGJWBc3hzBpcX'
const ADDRESS = `/ip4/203.0.113.7/tcp/4101/p2p/${PEER}`
const TIMESTAMP = 1_797_977_898_165
const SHA256 = '9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08'

const FOLDER = '/home/ann/train'
const WALLET = {
  chain: 'local',
  currency: 'TEST',
  address: '0x…',
  token: '0x…',
  rpcHost: '127.0.0.1:8545',
  balanceMicro: 5_000_000,
  gasWei: '1000000000000000',
  channels: [],
  warnings: []
}

/** Example strings, keyed by field name. A plural name falls back to the entry for its singular. */
const STRING_EXAMPLES: Readonly<Record<string, string>> = {
  month: '2026-12',
  currency: 'USD',
  ...all(ADDRESS, 'address', 'addrs'),
  ...all('j-00112233445566aa', 'activeJobs', 'ending', 'job', 'paidJobs', 'running', 'waitingJobs'),
  ...all(SHA256, 'archive', 'digest', 'hashes', 'sha256'),
  only: 'friends',
  ...all(FOLDER, 'dir', 'folder', 'from'),
  ...all('CgVzd2FybQ==', 'envelope', 'file', 'login', 'signature'),
  ...all('audio/7.mp3', 'failed', 'input'),
  ...all(PEER, 'keepers', 'node', 'peer', 'requester'),
  ...all('amber-newt', 'provider', 'wrongProviders'),
  ...all('0.9.0', 'swarm', 'version'),
  after: 'prepare',
  allow: 'friends',
  arch: 'x64',
  cause: 'succeeded',
  code: 'ERR_JOB_UNKNOWN',
  command: 'python train.py',
  content: 'Why is the sky blue?',
  dataDir: '/home/ann/.local/share/swarm',
  event: 'job:started',
  evidence: 'bob dialled /ip4/203.0.113.7/tcp/4101',
  example: 'gpus: asked a100, have rtx-4090',
  fingerprint: 'AB:CD:EF',
  gpus: '24GB..',
  hint: 'see `swarm job list`',
  host: '192.168.1.20',
  hours: '22-8',
  id: '0011223344556677',
  image: 'python:3.12',
  invitation: 'swarm-invite-CgVzd2FybQ',
  jobName: 'train',
  joinLine: `SWARM_BOOTSTRAP=${ADDRESS} npm start`,
  key: 'sk-swarm-0011223344556677',
  lastLines: 'loss 0.12',
  leftOut: 'secrets.env',
  uploadWarnings: 'the local path /home/anna/project is in train.py',
  log: '/home/ann/train/swarm-results/train/log.txt',
  map: 'transcripts',
  message: 'there is no job j-00112233445566aa',
  metric: 'loss',
  model: 'a100',
  models: 'Qwen3-0.6B',
  name: 'train',
  network: 'swarm',
  note: 'no dropout',
  output: '/home/ann/train/swarm-results/train',
  page: 'http://j-00112233445566aa.localhost:41234/?key=0011',
  path: '/home/ann/train/model.pt',
  python: '3.12',
  ray: '2.60.0',
  reason: 'busy',
  region: 'eu',
  searcher: 'tpe',
  service: 'chat',
  since: '1',
  source: 'default',
  state: 'running',
  step: 'offer',
  steps: 'training',
  study: 'sweep',
  text: 'Reach the network at 203.0.113.7',
  token: 'hf_0011223344556677',
  trace: '23a79070bda1a956014a9fb8fa3d4094',
  unit: 'GPU-5f0c1d2e',
  upload: '00112233445566778899aabbccddeeff',
  url: 'http://127.0.0.1:41234/?key=0011',
  value: '0.2',
  variables: 'LEVEL',
  who: 'bob',
  why: 'all suitable providers are busy'
}

/** Example numbers, selected by a pattern on the field name. */
const NUMBER_EXAMPLES: ReadonlyArray<readonly [RegExp, number]> = [
  [/^(t|at)$|At$/, TIMESTAMP],
  [/Ms$|^ms$/, 60_000],
  [/Bytes$/, 4096],
  [/Mib$/, 8192],
  [/Micro/, 250_000],
  [/^port$|^local$/, 8000]
]

/** Hand-written values for an operation's example, beyond the required fields. */
export interface Example {
  params?: Readonly<Record<string, string>>
  query?: Readonly<Record<string, string>>
  body?: unknown
  /** The response body. */
  answer?: unknown
}

const SERVE_BODY = { model: 'hf:Qwen/Qwen3-0.6B', gpus: '1' }
const FINETUNE_BODY = { ...SERVE_BODY, file: 'examples.jsonl', only: 'friends' }

const IMAGE = { pcr4: [SHA256], pcr11: SHA256 }
const IDENTITY = { key: 'MIIBIjANBg==', pcrs: all(SHA256, '0', '1', '2', '3') }
const ATTESTATION = {
  images: [{ name: 'v1', ...IMAGE }],
  machines: [{ name: 'rack-1', ...IDENTITY, fingerprint: SHA256, hasSnpReport: false }],
  attested: [{ peer: PEER, machine: 'rack-1', image: 'v1', at: TIMESTAMP }],
  refused: []
}

/** Keyed by operation name. */
export const EXAMPLES: Readonly<Record<string, Example>> = {
  'PUT /v1/data/buckets/login': { body: { urls: ['s3://lab/corpus'], endpoint: '', region: 'us-east-1' } },
  'POST /v1/privacy/secrets': { body: { allow: ['00112233445566778899aabbccddeeff'] } },
  'GET /v1/metrics': { answer: 'swarm_peers_connected 3\n' },
  'PUT /v1/limit': { body: { limit: { micro: 50_000_000, currency: 'USD' } } },
  'PATCH /v1/provider': { body: { hours: '22-8', priceMicroPerGpuHour: 250_000, save: true } },
  'POST /v1/provider/pause': { body: { forMs: 7_200_000 } },
  'PATCH /v1/network/limits': { body: { gpus: 2, maxTimeMs: 172_800_000 } },
  'POST /v1/network/upgrade': { body: { id: '00112233445566778899aabbccddeeff' } },
  'GET /v1/wallet': { answer: WALLET },
  'PATCH /v1/wallet': { body: { chain: 'local', rpc: 'http://127.0.0.1:8545' }, answer: WALLET },
  'POST /v1/wallet/send': { body: { to: '0x…', amount: '5TEST' } },
  'POST /v1/drain': { body: { deadlineMs: 3_600_000, stop: true } },
  'POST /v1/jobs/:job/extend': { body: { maxTimeMs: 21_600_000 } },
  'POST /v1/run/job': { body: { folder: FOLDER, job: { command: 'python train.py', gpus: '24GB..', maxTime: '2h' } } },
  'POST /v1/run/map': {
    body: { folder: FOLDER, inputs: ['audio/*.mp3'], job: { command: 'python transcribe.py {}', gpus: '1' } }
  },
  'POST /v1/run/study': {
    body: {
      folder: FOLDER,
      name: 'sweep',
      job: { command: 'python trial.py', gpus: '1' },
      space: { lr: { type: 'log', min: 0.0001, max: 1 } },
      metric: 'loss',
      trials: 20
    }
  },
  'POST /v1/run/service': {
    body: { folder: FOLDER, model: 'hf:Qwen/Qwen3-0.6B', job: { gpus: '24GB..' }, replicas: 2 }
  },
  'GET /v1/attestation': { answer: ATTESTATION },
  'PUT /v1/attestation/images/:name': { body: IMAGE, answer: ATTESTATION },
  'PUT /v1/attestation/machines/:name': { body: { identity: IDENTITY }, answer: ATTESTATION },
  'DELETE /v1/attestation/:name': { answer: ATTESTATION },
  'POST /v1/run/model': { body: SERVE_BODY },
  'POST /v1/run/model/quote': { body: SERVE_BODY },
  'POST /v1/uploads/:upload/finetune': { body: FINETUNE_BODY },
  'POST /v1/uploads/:upload/finetune/quote': { body: FINETUNE_BODY },
  'GET /v1/jobs': { query: { state: 'active', limit: '20' } },
  'GET /v1/jobs/:job/logs': { query: { follow: 'true' }, answer: 'epoch 1: loss 0.12\n' },
  'GET /v1/jobs/:job/wait': { query: { until: 'ended' } },
  'GET /v1/jobs/:job/file': { query: { path: 'model.pt' }, answer: 'the content of the file' },
  'GET /v1/jobs/:job/attach': { answer: 'what the shell writes' },
  'POST /v1/jobs/:job/again': { body: { flags: { gpus: '80GB..', note: 'more memory' } } },
  'PUT /v1/uploads/:upload/file': { query: { path: 'train.py' }, body: 'print(1)' },
  'POST /v1/services/:service/chat': { answer: 'data: {"choices":[{"delta":{"content":"Blue light"}}]}\n\n' }
}

/**
 * Generates a value that matches a schema, with only the required fields.
 * @param name the name of the field that holds the value
 */
export function exampleOf(schema: Schema, name = ''): unknown {
  const { enum: values = [], anyOf, oneOf, allOf, items = {}, minimum = 0 } = schema
  if (schema.const !== undefined) return schema.const
  if (values.length > 0) return values[0]
  const [variant] = anyOf ?? oneOf ?? []
  if (variant !== undefined) return exampleOf(variant, name)
  if (allOf !== undefined) return Object.assign({}, ...allOf.map((part) => exampleOf(part, name)))
  const [type] = [schema.type].flat()
  if (type === 'object') return objectOf(schema)
  if (type === 'array') return [exampleOf(items, name)]
  if (type === 'boolean') return false
  if (type === 'string') return STRING_EXAMPLES[name] ?? STRING_EXAMPLES[name.replace(/s$/, '')] ?? ''
  const [, number = 1] = NUMBER_EXAMPLES.find(([pattern]) => pattern.test(name)) ?? []
  return type === undefined ? {} : Math.max(minimum, number)
}

function objectOf({ properties = {}, required = [] }: Schema): object {
  return Object.fromEntries(required.map((name) => [name, exampleOf(properties[name] ?? {}, name)]))
}
