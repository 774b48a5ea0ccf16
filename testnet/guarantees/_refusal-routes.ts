/** A refused request for each operation that changes something. Where it can, a row passes the schema and fails a later check. */
import { ENDED_JOB, HELD_PORT, PEER, UPLOAD, WORK } from './_refusal-fixture.ts'

export interface RouteRow {
  /** Fills the parameter in the operation's path. */
  param?: string
  query?: string
  body?: unknown
  /** The error's message, which shows that the row is refused for its one invalid field. */
  error: RegExp
}

const FUTURE = 4_000_000_000_000
const NO_FRIEND = /nobody/
const NOT_MANAGED = /not a managed network/
const NOT_RUNNING = /not running|has ended|already ended/
const NO_DIRECTORY = /missing/

const needs = {
  nodes: 1,
  cpus: 1,
  memoryMib: 100,
  termMs: 60_000,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: false,
  ray: 'none',
  python: '',
  durationMs: 0
}
const job = { command: ['true'], needs }
const program = { job, dir: WORK, env: {} }
const missing = { ...program, dir: `${WORK}/missing` }
const plan = {
  space: { lr: { type: 'float', min: 0, max: 1 } },
  searcher: { name: 'random', seed: 1 },
  metric: 'loss',
  mode: 'min',
  trials: 1,
  parallel: 1,
  maxLosses: 0,
  maxFailures: 1
}
const study = { plan, output: `${WORK}/new/study`, reportTimeoutMs: 1000 }
const map = { inputs: ['a', 'b'], from: WORK, output: `${WORK}/new/map` }
const stepJob = { ...job, waitMs: 0 }
const steps = [
  { name: 'first', ...program, job: stepJob, dir: `${WORK}/corpus` },
  { name: 'second', ...missing, job: stepJob }
]
const service = { replicas: 2, port: 8000, maxRequests: 1, loadMs: 60_000 }
const strangersJob = { command: 'true', only: 'nobody' }
const statement = {
  version: 1,
  id: 'forged',
  month: '2026-01',
  issuer: PEER,
  name: 'anna',
  peers: [PEER],
  totals: [],
  receipts: [],
  paid: [],
  disputed: [],
  unsigned: []
}

const PCR = '0'.repeat(64)
const UNREADABLE_KEY = { key: 'AAAA', pcrs: { 0: PCR, 1: PCR, 2: PCR, 3: PCR } }

export const ROUTE_ROWS: Readonly<Record<string, readonly RouteRow[]>> = {
  'PUT /v1/limit': [{ body: { limit: { micro: 1, currency: 'coins' } }, error: /currency/ }],
  'PUT /v1/dashboard/network': [{ body: { host: 'elsewhere' }, error: /not an address of this machine/ }],
  'POST /v1/shutdown': [{ body: { force: true, restart: 'yes' }, error: /restart/ }],
  'POST /v1/drain': [{ body: { stop: true, deadlineMs: -1 }, error: /deadlineMs/ }],
  'POST /v1/provider/pause': [{ body: { now: true, forMs: 1 }, error: /forMs/ }],
  'POST /v1/provider/reclaim': [{ body: { job: ENDED_JOB }, error: /nobody was stopped/ }],
  'PUT /v1/deputy': [{ body: { host: 'other' }, error: /is called other/ }],
  'PUT /v1/deputy/logins': [{ body: { hub: true }, error: /no deputy/ }],
  'DELETE /v1/deputy': [{ error: /no deputy/ }],
  'DELETE /v1/provider/deputies/:who': [{ param: 'anna', error: /has no deputy here/ }],
  'POST /v1/provider/end': [{ body: { job: ENDED_JOB }, error: /is running here/ }],
  'PATCH /v1/provider': [
    { body: { allow: ['*'], hours: 'late' }, error: /hours/ },
    { body: { allow: ['*'], region: 'Far Away' }, error: /region/ },
    { body: { allow: ['*'], name: "Anna's PC", save: true }, error: /name/ },
    { body: { allow: ['*'], maxTermMs: 1, save: true }, error: /maxTermMs/ }
  ],

  'POST /v1/network-file': [{ body: { file: 'AAAA' }, error: /network file|maintainers/ }],
  'POST /v1/network/invitations': [{ body: { name: 'ben', expiresAt: FUTURE }, error: NOT_MANAGED }],
  'DELETE /v1/network/members/:who': [{ param: 'ben', error: NOT_MANAGED }],
  'PUT /v1/network/members/:who': [{ param: 'ben', error: NOT_MANAGED }],
  'POST /v1/network/admins': [{ body: { who: 'ben', isAdmin: true, recoveryKey: '' }, error: NOT_MANAGED }],
  'PATCH /v1/network/limits': [{ body: { gpus: 2 }, error: NOT_MANAGED }],
  'POST /v1/network/charter': [{ body: { recoveryKey: 'cut', name: 'ben', members: [] }, error: /recovery key/ }],
  'POST /v1/network/upgrade': [{ body: { id: '0'.repeat(32) }, error: /only a private network/ }],
  'POST /v1/people/invitations': [{ body: { name: 'mallory', expiresAt: FUTURE }, error: /is banned/ }],
  'POST /v1/people/friends': [{ body: { name: 'ben', invitation: 'swarm-friend-cut' }, error: /invitation/ }],
  'DELETE /v1/people/invitations/:who': [{ param: 'nobody', error: /no open invitation/ }],
  'DELETE /v1/people/friends/:who': [{ param: 'nobody', error: NO_FRIEND }],
  'POST /v1/people/bans': [
    { body: { who: 'anna', endJobs: 'yes' }, error: /endJobs/ },
    { body: { who: 'nobody', endJobs: true }, error: NO_FRIEND }
  ],
  'DELETE /v1/people/bans/:who': [{ param: 'anna', error: /not banned/ }],
  'DELETE /v1/machines/:peer': [{ param: PEER, error: /a friend's/ }],
  'PUT /v1/people/own/:who': [{ param: 'mallory', error: /is banned/ }],
  'DELETE /v1/people/own/:who': [{ param: 'anna', error: /not marked/ }],
  'PUT /v1/privacy': [{ body: { only: 'anna,nobody' }, error: NO_FRIEND }],
  'POST /v1/privacy/secrets': [{ body: { allow: ['0'.repeat(32), 'train.py'] }, error: /allow/ }],
  'POST /v1/people/tokens': [{ body: { mine: true, expiresAt: 1 }, error: /in the future/ }],
  'PUT /v1/attestation/images/:name': [{ param: 'v1', body: { pcr4: [], pcr11: '' }, error: /pcr/ }],
  'PUT /v1/attestation/machines/:name': [{ param: 'rack', body: { identity: UNREADABLE_KEY }, error: /key/ }],
  'DELETE /v1/attestation/:name': [{ param: 'rack', error: /no image or machine/ }],
  'DELETE /v1/people/tokens/:who': [{ param: 'token-00000000', error: /no join token/ }],
  'POST /v1/people/projects': [{ body: { name: 'ci', unitMs: 1, endsAt: FUTURE }, error: /already exists/ }],
  'DELETE /v1/people/projects/:who': [{ param: 'other', error: /no project/ }],

  'POST /v1/run/job': [{ body: { folder: WORK, job: strangersJob }, error: NO_FRIEND }],
  'POST /v1/run/map': [{ body: { folder: WORK, job: strangersJob, inputs: ['a'] }, error: NO_FRIEND }],
  'POST /v1/run/study': [
    {
      body: { folder: WORK, name: 'fresh', job: strangersJob, space: plan.space, metric: 'loss', trials: 1 },
      error: NO_FRIEND
    }
  ],
  'POST /v1/run/service': [{ body: { folder: WORK, name: 'web', job: strangersJob, replicas: 2 }, error: NO_FRIEND }],
  'POST /v1/run/model': [{ body: { model: 'hf:no-owner' }, error: /use hf:OWNER\/MODEL/ }],

  'POST /v1/jobs': [
    {
      body: {
        ...job,
        waitMs: 0,
        name: 'fresh',
        env: {},
        dryRun: false,
        confirm: false,
        output: `${WORK}/new/job`,
        reserveOutput: true,
        source: { dir: missing.dir }
      },
      error: NO_DIRECTORY
    }
  ],
  'POST /v1/jobs/:job/again': [{ param: ENDED_JOB, body: { flags: { name: 'two', cpus: 'many' } }, error: /many/ }],
  'POST /v1/jobs/:job/stop': [{ param: ENDED_JOB, error: NOT_RUNNING }],
  'POST /v1/jobs/:job/confirm': [{ param: ENDED_JOB, body: { accept: true }, error: /confirm|ended/ }],
  'POST /v1/jobs/:job/extend': [{ param: ENDED_JOB, body: { waitMs: 60_000 }, error: NOT_RUNNING }],
  'POST /v1/jobs/:job/replace': [{ param: ENDED_JOB, body: { provider: 'anna', now: true }, error: NOT_RUNNING }],
  'POST /v1/jobs/:job/result': [
    { param: ENDED_JOB, body: { output: `${WORK}/new/copy`, uploadTo: { url: 'bucket' } }, error: /uploadTo/ }
  ],
  'POST /v1/jobs/:job/dashboard': [{ param: ENDED_JOB, error: NOT_RUNNING }],
  'POST /v1/jobs/:job/forward': [{ param: ENDED_JOB, body: { ports: [{ port: 80, local: 0 }] }, error: NOT_RUNNING }],
  'POST /v1/jobs/:job/notebook': [{ param: ENDED_JOB, error: /notebook|ended/ }],

  'PATCH /v1/wallet': [
    { body: { chain: 'local', rpc: `http://127.0.0.1:${HELD_PORT}`, payout: '0x12' }, error: /address is not valid/ },
    { body: { chain: 'local', rpc: `http://127.0.0.1:${HELD_PORT}` }, error: /127\.0\.0\.1/ }
  ],
  'POST /v1/wallet/send': [{ body: { to: '0x12', amount: 'all' }, error: /no wallet/ }],
  'PUT /v1/trust': [
    { body: { peer: PEER, skipBenchmark: true, allowance: { micro: 1, currency: 'EUR' } }, error: /pays in USD/ }
  ],
  'POST /v1/statement/mark': [{ body: { statement, paid: true }, error: /statement/ }],

  'PUT /v1/uploads/:upload/file': [
    { param: UPLOAD, query: 'path=new/../../out', body: 1, error: /cannot be uploaded/ }
  ],
  'POST /v1/uploads/:upload/run': [
    { param: UPLOAD, body: { command: ['true'], flags: {}, only: 'nobody' }, error: NO_FRIEND }
  ],
  'POST /v1/uploads/:upload/finetune': [
    { param: UPLOAD, body: { model: 'hf:no-owner', file: 'train.py' }, error: /use hf:OWNER\/MODEL/ }
  ],
  'DELETE /v1/uploads/:upload': [{ param: 'other', error: /id of an upload/ }],
  'POST /v1/notebooks': [{ body: { gpus: '1', only: 'nobody' }, error: NO_FRIEND }],
  'POST /v1/data': [
    { body: { name: 'fresh', path: `${WORK}/corpus`, only: 'nobody' }, error: NO_FRIEND },
    { body: { name: 'corpus', path: `${WORK}/train.py`, only: 'mine' }, error: /is taken/ }
  ],
  'POST /v1/data/admit': [{ body: { job: ENDED_JOB, path: `${WORK}/corpus` }, error: NOT_RUNNING }],
  'DELETE /v1/data/:name': [{ param: 'other', error: /no dataset/ }],
  'DELETE /v1/volumes/:name': [{ param: 'cache', query: 'provider=anna', error: /no volume/ }],
  'POST /v1/audit/data/:name/forget': [{ param: 'other', error: /other/ }],
  'PUT /v1/data/buckets/login': [
    { body: { urls: ['s3://lab/corpus', 'lab'], endpoint: '', region: 'eu-west-1' }, error: /urls\.1/ }
  ],
  'PUT /v1/data/hub-token': [{ body: { token: 'secret', hub: 1 }, error: /hub/ }],
  'PUT /v1/data/image-login': [{ body: { image: 'No Image', login: '{}' }, error: /No Image/ }],

  'POST /v1/studies': [
    { body: { name: 'fresh', ...study, ...missing }, error: NO_DIRECTORY },
    { body: { name: 'sweep', ...study, ...program }, error: /already exists with a different/ }
  ],
  'POST /v1/studies/:study/resume': [{ param: 'other', error: /no study/ }],
  'POST /v1/studies/:study/stop': [{ param: 'sweep', error: NOT_RUNNING }],
  'DELETE /v1/studies/:study': [{ param: 'other', error: /no study/ }],
  'POST /v1/steps': [
    { body: { name: 'fresh', output: `${WORK}/new/steps`, steps }, error: NO_DIRECTORY },
    { body: { name: 'flow', output: `${WORK}/flow`, steps: [steps[0]] }, error: /last ran with --only anna/ },
    {
      body: {
        name: 'flow',
        output: `${WORK}/flow`,
        steps: steps.map((step) => ({ ...step, job: { ...stepJob, only: 'anna' } }))
      },
      error: NO_DIRECTORY
    }
  ],
  'POST /v1/steps/:steps/stop': [{ param: 'flow', error: NOT_RUNNING }],
  'DELETE /v1/steps/:steps': [{ param: 'other', error: /no pipeline/ }],
  'POST /v1/maps': [
    { body: { name: 'fresh', ...map, ...missing }, error: NO_DIRECTORY },
    { body: { name: 'each', ...map, ...program }, error: /already a map/ }
  ],
  'POST /v1/maps/:map/resume': [{ param: 'other', error: /no map/ }],
  'POST /v1/maps/:map/stop': [{ param: 'each', error: NOT_RUNNING }],
  'DELETE /v1/maps/:map': [{ param: 'other', error: /no map/ }],

  'POST /v1/services': [
    { body: { name: 'fresh', ...service, ...missing }, error: NO_DIRECTORY },
    { body: { name: 'web', ...service, ...missing }, error: NO_DIRECTORY }
  ],
  'PATCH /v1/services/:service': [{ param: 'web', body: { replicas: 2, parallelRequests: 0 }, error: /parallel/ }],
  'POST /v1/services/:service/replace': [{ param: 'other', error: /no service/ }],
  'DELETE /v1/services/:service': [{ param: 'other', error: /no service/ }],
  'POST /v1/sharing/keys': [
    { body: { name: 'ben', services: ['web', 'other'] }, error: /no service other/ },
    { body: { name: 'anna', maxRequests: 1 }, error: /already exists/ }
  ],
  'DELETE /v1/sharing/keys/:name': [{ param: 'ben', error: /no key/ }],
  'POST /v1/sharing/invitations': [{ body: { name: 'anna', service: 'web' }, error: /already exists/ }],
  'POST /v1/sharing/joined': [{ body: { name: 'chat', invitation: 'swarm-invitation-cut' }, error: /invitation/ }],
  'DELETE /v1/sharing/joined/:name': [{ param: 'web', error: /has not joined/ }],
  'PUT /v1/sharing/network': [{ body: { host: '127.0.0.1', port: HELD_PORT }, error: /cannot listen/ }]
}

const READS = 'it only reads'
const NO_INPUT = 'it takes no input'

/** Operations other than GET, with the reason why they have no row. */
export const ROUTES_WITHOUT_ROW: Readonly<Record<string, string>> = {
  'POST /v1/providers/search': READS,
  'POST /v1/privacy/check': READS,
  'POST /v1/deputy/check': READS,
  'POST /v1/jobs/forecast': READS,
  'POST /v1/jobs/:job/again/quote': READS,
  'POST /v1/jobs/:job/variables/match': READS,
  'POST /v1/statement/check': READS,
  'POST /v1/run/model/quote': READS,
  'POST /v1/uploads/:upload/finetune/quote': READS,
  'POST /v1/receipts/verify': READS,
  'POST /v1/services/:service/chat': 'it passes a request on to a replica',
  'DELETE /v1/jobs/:job/dashboard': 'it accepts every job ID',
  'POST /v1/dashboard': NO_INPUT,
  'DELETE /v1/dashboard/network': NO_INPUT,
  'POST /v1/provider/resume': NO_INPUT,
  'POST /v1/wallet/claim': NO_INPUT,
  'POST /v1/wallet/withdraw': NO_INPUT,
  'POST /v1/uploads': NO_INPUT,
  'DELETE /v1/data/buckets/login': NO_INPUT,
  'DELETE /v1/sharing/network': NO_INPUT
}
