/**
 * What every operation of the API is for and what it answers. What it takes is read from the checks of its route: the OpenAPI
 * document is made of both, and a test compares this table with the routes.
 */
import * as z from 'zod'
import { jobSchema } from '../../jobs/fields/schema.ts'
import * as jobs from './schema/jobs.ts'
import * as people from './schema/people.ts'
import { VolumesSchema } from './schema/volumes.ts'
import { RunningSchema } from './schema/run.ts'
import * as sharing from './schema/sharing.ts'
import * as node from './schema/status.ts'
import { AuditNamesSchema, DatasetTrailSchema, JobHoldersSchema } from '../../jobs/audit/schema.ts'
import {
  EventHistorySchema,
  EventSchema,
  ForecastSchema,
  JobSchema,
  JobsSchema,
  ReceiptSchema,
  ReceiptsSchema,
  ResultSchema,
  TimelineSchema,
  VerdictSchema
} from '../../jobs/job-schema.ts'
import { ForwardEventSchema } from './forward/schema.ts'
import { SubmittedSchema } from '../../jobs/submitted-schema.ts'
import { ProjectRemovedSchema, ProjectSchema } from '../../jobs/projects/schema.ts'
import { BannedSchema, BanViewSchema, FriendSchema, PeopleSchema } from '../../jobs/people/schema.ts'
import { TokenRevokedSchema, TokenSchema } from '../../jobs/tokens/schema.ts'
import { JoinedSchema, ServiceSchema } from '../../workloads/serving/schema.ts'
import { NetworkFileSchema, PeersSchema } from '../../network/schema.ts'
import { MachineUsageSchema } from '../../core/usage/schema.ts'
import { ProviderSchema, ProvidersSchema, StatusSchema } from '../../jobs/node-schema.ts'
import { ContactedSchema, HostedSchema, MissedSchema } from '../../jobs/hosted/schema.ts'
import { all } from '../../core/schema.ts'
import { EndCauseSchema, OutcomeSchema, Unit } from '../../jobs/protocol-schema.ts'
import { DataAddedSchema, DataListSchema } from '../../files/data/schema.ts'
import { MapSchema, MapsSchema } from '../../workloads/maps/schema.ts'
import { GivenTakenSchema } from '../../jobs/receipts/schema.ts'
import { ServicesSchema } from './schema/service-list.ts'
import { StepsListSchema, StepsSchema } from '../../workloads/pipelines/schema.ts'
import { StudiesSchema, StudySchema } from '../../workloads/studies/schema.ts'

/** One method of one path. `status` is that of a success, and `media` that of the answer. */
export type Operation = [summary: string, answer?: z.ZodType, status?: number, media?: string]

const Text = z.string()
const ConfigRowSchema = z.object(all(z.string(), 'key', 'group', 'variable', 'flag', 'value', 'source', 'description'))

/** The answer of an operation that only says that it has done something. */
const done = (what: string): z.ZodType => z.object({ [what]: z.boolean() })

/** By `METHOD path`, with parameters in the path as hono writes them. */
export const OPERATIONS: Readonly<Record<string, Operation>> = {
  'GET /v1/settings': [
    'The settings this node was started with, and the source of each',
    z.object({ settings: z.array(ConfigRowSchema) })
  ],
  'GET /v1/status': ['Identity, addresses and reachability of this node, and what it offers', StatusSchema],
  'GET /v1/peers': ['Known and connected peers', PeersSchema],
  'GET /v1/metrics': ['Prometheus metrics', Text, 200, 'text/plain'],
  'GET /v1/store': [
    'An unencrypted snapshot of the database, for `swarm backup`; its format may change',
    Text,
    200,
    'application/octet-stream'
  ],
  'GET /v1/events': ['Live events, as server-sent events', EventSchema, 200, 'text/event-stream'],
  'POST /v1/dashboard': ["Open this node's dashboard on loopback; the URL works once", node.NodeDashboardSchema],
  'PUT /v1/dashboard/network': [
    'Expose the dashboard to phones and other machines at this address, with TLS; they can view, pause and stop',
    node.NetworkDashboardSchema
  ],
  'DELETE /v1/dashboard/network': ['Stop exposing the dashboard to other machines', done('closed')],
  'POST /v1/shutdown': ['Stop this node', done('stopping')],
  'POST /v1/drain': ['Stop accepting new jobs and let hosted jobs finish', ProviderSchema],
  'POST /v1/providers/search': ['Search the network for providers', ProvidersSchema],
  'GET /v1/provider': ['What this node offers, and its leases', ProviderSchema],
  'GET /v1/provider/usage': [
    "Current and last-day utilization of this machine's GPUs, CPU cores and memory, by any process",
    MachineUsageSchema
  ],
  'PATCH /v1/provider': ['Change what this node offers', ProviderSchema],
  'POST /v1/provider/pause': ['Pause accepting new jobs for some time', ProviderSchema],
  'GET /v1/provider/history': [
    'Jobs hosted on this machine from `fromAt` to `toAt`, with their requesters and usage',
    z.object({ jobs: z.array(HostedSchema), hosts: z.array(ContactedSchema).optional() })
  ],
  'GET /v1/provider/missed': [
    'Jobs in the last `days` that this machine could have run at a lower price',
    MissedSchema
  ],
  'POST /v1/provider/end': [
    'Stop one hosted job; it can save a checkpoint first',
    z.object({ ending: z.array(z.string()) })
  ],
  'POST /v1/provider/resume': ['Resume accepting jobs after a pause or a drain', ProviderSchema],
  'POST /v1/run/job': [
    'Run a program, with the fields of a job file; paths in it are relative to `folder`',
    RunningSchema,
    201
  ],
  'POST /v1/run/map': [
    'Run a program over many inputs, with the fields of a job file; paths are relative to `folder`',
    MapSchema,
    201
  ],
  'POST /v1/run/study': [
    'Start a study, with the fields of a study file; paths are relative to `folder`',
    StudySchema,
    201
  ],
  'POST /v1/run/service': [
    'Serve a model by its name, or a program, with the fields of job and service files',
    ServiceSchema,
    201
  ],
  'GET /v1/jobs': ['Jobs that this node requested, newest first', JobsSchema],
  'POST /v1/jobs': ['Pack, journal and offer a job', SubmittedSchema, 201],
  'POST /v1/jobs/forecast': [
    "Estimate a program's run time and start delay from earlier runs, without contacting providers",
    ForecastSchema
  ],
  'GET /v1/jobs/:job/advice': [
    'Why a job failed and what to try, as lines of text',
    z.object({ lines: z.array(z.string()) })
  ],
  'GET /v1/jobs/:job': ['State of a job', JobSchema],
  'GET /v1/jobs/:job/submission': [
    'The submission of a job, without the values of environment variables',
    jobs.EarlierSubmissionSchema
  ],
  'GET /v1/jobs/:job/story': ['Events, spans and receipts of a job', EventHistorySchema],
  'GET /v1/jobs/:job/logs': ['Bytes of the log, starting at an offset', Text, 200, 'application/octet-stream'],
  'GET /v1/jobs/:job/wait': ['Wait until a job reaches a phase', JobSchema],
  'POST /v1/jobs/:job/stop': ['Stop a job', JobSchema],
  'POST /v1/jobs/:job/confirm': ['Accept or decline a plan', JobSchema],
  'POST /v1/jobs/:job/replace': ['Replace a provider, now or after the next write to the job storage', JobSchema],
  'POST /v1/jobs/:job/result': ['Result of a finished job', ResultSchema],
  'GET /v1/jobs/:job/attach': [
    'Connect to a shell or the SSH server in a running job, with the header `Upgrade: swarm-attach`',
    Text,
    101,
    'application/octet-stream'
  ],
  'POST /v1/jobs/:job/dashboard': ["Open the job's Ray dashboard on loopback", jobs.DashboardSchema],
  'DELETE /v1/jobs/:job/dashboard': ["Close the job's Ray dashboard", done('closed')],
  'POST /v1/jobs/:job/forward': [
    'Forward local ports to a running job while this request is open, and stream their status',
    ForwardEventSchema,
    200,
    'text/event-stream'
  ],
  'POST /v1/jobs/:job/notebook': ['Open the JupyterLab of a `swarm notebook` on loopback', jobs.DashboardSchema],
  'GET /v1/jobs/:job/road': [
    'The timeline of a job, without messages, reports and receipts, which make up most of a long one',
    TimelineSchema
  ],
  'GET /v1/jobs/:job/reports': [
    'Metrics that the program reported over time, in at most 1,000 points',
    jobs.ReportsSchema
  ],
  'POST /v1/jobs/:job/again': ['Resubmit a job from `swarm run`, with any changes in `flags`', SubmittedSchema, 201],
  'GET /v1/jobs/:job/files': ['The downloaded files of a finished job, by provider', jobs.FilesSchema],
  'GET /v1/jobs/:job/file': ['One of these files, or its first `limit` bytes', Text, 200, 'application/octet-stream'],
  'GET /v1/receipts': ['Receipts of this node', ReceiptsSchema],
  'GET /v1/receipts/sum': ['Usage that this node provided and consumed, in total and by day', GivenTakenSchema],
  'POST /v1/receipts/verify': ['Verify a receipt', VerdictSchema],
  'GET /v1/data': ['Named datasets, and the size of the cache', DataListSchema],
  'POST /v1/data': ['Register a named dataset and hash it; `only` gives it a rule', DataAddedSchema, 201],
  'POST /v1/data/admit': [
    'Check files against the rules of datasets before they are copied into a job',
    z.object({ admitted: z.boolean(), paths: z.int().optional() })
  ],
  'PUT /v1/data/hub-token': [
    "Set the token for a hub's gated and private models, for this node's own jobs",
    done('kept')
  ],
  'PUT /v1/data/image-login': ["Set the login for a private container image, for this node's own jobs", done('kept')],
  'PUT /v1/data/buckets/login': ["Set the endpoint and keys for `s3://` URLs, for this node's own jobs", done('kept')],
  'DELETE /v1/data/buckets/login': ['Delete the keys of all buckets', done('removed')],
  'DELETE /v1/data/:name': ['Remove the name and the rule of a dataset', done('removed')],
  'GET /v1/volumes': ["Ask providers for this node's volumes", VolumesSchema],
  'DELETE /v1/volumes/:name': ['Remove a volume from providers, and list what was removed', VolumesSchema],
  'GET /v1/audit/names': ['List the dataset names that the audit trail knows', AuditNamesSchema],
  'GET /v1/audit/data/:name': [
    'List the providers that have had a dataset, with receipts and deletion statements',
    DatasetTrailSchema
  ],
  'POST /v1/audit/data/:name/forget': [
    'Ask providers to delete a dataset and its jobs; answers come later',
    DatasetTrailSchema
  ],
  'GET /v1/audit/jobs/:job': [
    'List the providers that have had a job, and the state of its deletion',
    JobHoldersSchema
  ],
  'GET /v1/studies': ['All studies of this node', StudiesSchema],
  'POST /v1/studies': ['Start a study, or resume one with the same settings', StudySchema, 201],
  'GET /v1/studies/:study': ['State of a study', StudySchema],
  'GET /v1/studies/:study/wait': ['Wait until a study changes', StudySchema],
  'POST /v1/studies/:study/resume': ['Resume a stopped study', StudySchema],
  'POST /v1/studies/:study/stop': ['Stop a study and its trials', StudySchema],
  'DELETE /v1/studies/:study': ['Remove a study; its output is kept', done('removed')],
  'GET /v1/steps': ['All pipelines of this node', StepsListSchema],
  'POST /v1/steps': ['Start a pipeline, or rerun its failed and changed steps', StepsSchema, 201],
  'GET /v1/steps/:steps': ['State of a pipeline', StepsSchema],
  'GET /v1/steps/:steps/wait': ['Wait until a pipeline has changed since version `since`', StepsSchema],
  'POST /v1/steps/:steps/stop': ['Stop a pipeline and its jobs', StepsSchema],
  'DELETE /v1/steps/:steps': ['Remove a pipeline that is not running; its results are kept', done('removed')],
  'GET /v1/maps': ['All maps of this node', MapsSchema],
  'POST /v1/maps': [
    'Run a program over many inputs. A map with the same name runs only missing or changed pieces',
    MapSchema,
    201
  ],
  'GET /v1/maps/:map': ['State of a map', MapSchema],
  'GET /v1/maps/:map/wait': ['Wait until a map changes', MapSchema],
  'POST /v1/maps/:map/resume': ['Resume a map that has ended', MapSchema],
  'POST /v1/maps/:map/stop': ['Stop a map and its jobs', MapSchema],
  'DELETE /v1/maps/:map': ['Remove a map; its results are kept', done('removed')],
  'GET /v1/services': ['All services of this node, with their address and key', ServicesSchema],
  'POST /v1/services': ['Start a service, or update the one with this name without downtime', ServiceSchema, 201],
  'GET /v1/services/:service': ['State of a service', ServiceSchema],
  'GET /v1/services/:service/wait': ['Wait until a service changes', ServiceSchema],
  'PATCH /v1/services/:service': ['Change the number of replicas; 0 scales the service to zero', ServiceSchema],
  'POST /v1/services/:service/replace': [
    'Stop the old version before the new one starts, if no provider has capacity for both',
    ServiceSchema
  ],
  'DELETE /v1/services/:service': ['Stop a service and its replicas', done('stopped')],
  'GET /v1/sharing/keys': [
    'Keys and invitations issued to other people, with their usage',
    z.object({ keys: z.array(sharing.KeySchema) })
  ],
  'POST /v1/sharing/keys': [
    'Create an API key for clients on other machines',
    sharing.KeySchema.and(z.object({ key: z.string() })),
    201
  ],
  'DELETE /v1/sharing/keys/:name': ['Revoke a key or an invitation', done('removed')],
  'POST /v1/sharing/invitations': [
    'Invite another node to a service',
    sharing.KeySchema.and(z.object({ invitation: z.string() })),
    201
  ],
  'POST /v1/sharing/joined': ['Accept an invitation from another node', JoinedSchema, 201],
  'DELETE /v1/sharing/joined/:name': ["Stop using another node's service", done('left')],
  'PUT /v1/sharing/network': ['Expose the services to other machines at this address', sharing.NetworkSchema],
  'DELETE /v1/sharing/network': ['Restrict the services to this machine and invited nodes', sharing.NetworkSchema],
  'POST /v1/services/:service/chat': [
    "Chat with a served model; the response is streamed in OpenAI's format",
    Text,
    200,
    'text/event-stream'
  ],
  'POST /v1/uploads': ["Start uploading a job's working directory", z.object({ upload: z.string() }), 201],
  'PUT /v1/uploads/:upload/file': ['Add a file to an upload; the body is its content', done('added'), 201],
  'POST /v1/uploads/:upload/run': [
    'Run a program in the uploaded directory, with the flags of `swarm run` and the same file exclusions',
    SubmittedSchema,
    201
  ],
  'POST /v1/notebooks': ['Start JupyterLab on a leased machine', SubmittedSchema, 201],
  'DELETE /v1/uploads/:upload': ['Remove an uploaded directory', done('removed')],
  'GET /v1/network-file': [
    "The latest network file signed by the maintainers of this node's network",
    node.PackedFileSchema
  ],
  'POST /v1/network-file': ['Accept a newer network file and distribute it to other nodes', NetworkFileSchema, 201],
  'GET /v1/people': ['Friends, bans and unused invitations', PeopleSchema],
  'POST /v1/people/invitations': [
    "Create an invitation for one of a friend's machines",
    z.object({ invitation: z.string() }),
    201
  ],
  'POST /v1/people/friends': [
    "Accept a friend's invitation: each side can then run jobs on the other's machine",
    FriendSchema,
    201
  ],
  'DELETE /v1/people/friends/:who': ['Stop accepting jobs from a friend', FriendSchema],
  'GET /v1/people/projects': [
    "Projects whose ephemeral machines can use friends' machines",
    z.object({ projects: z.array(ProjectSchema) })
  ],
  'POST /v1/people/projects': [
    "Create a key that lets a project's ephemeral machines use friends' machines, within limits",
    z.object({ key: z.string() }),
    201
  ],
  'DELETE /v1/people/projects/:who': ["Revoke a project's key", ProjectRemovedSchema],
  'GET /v1/people/tokens': ['Join tokens and their machines', z.object({ tokens: z.array(TokenSchema) })],
  'POST /v1/people/tokens': [
    'Create a reusable token with which machines join as your providers',
    z.object({ id: z.string(), token: z.string(), warnings: z.array(z.string()) }),
    201
  ],
  'DELETE /v1/people/tokens/:who': ['Revoke a join token by its ID, and remove its machines', TokenRevokedSchema],
  'GET /v1/people/own': ['The other machines that you have marked as your own', people.OwnMachinesSchema],
  'PUT /v1/people/own/:who': ["Mark a peer ID or a friend's current machines as your own", people.OwnMachinesSchema],
  'DELETE /v1/people/own/:who': ['Stop counting a machine as your own', people.OwnMachinesSchema],
  'GET /v1/privacy': ['The providers that may see jobs without an `only` field', people.PrivacySchema],
  'POST /v1/privacy/check': ['What strangers may receive of jobs without `only`; sends nothing', people.ExposureSchema],
  'PUT /v1/privacy': ['Change and save the setting `only`; it applies to new jobs', people.PrivacySchema],
  'POST /v1/people/bans': [
    'Ban a person or a peer ID, overriding any allow rule; `endJobs` also stops their running jobs',
    BannedSchema,
    201
  ],
  'DELETE /v1/people/bans/:who': ['Lift a ban', BanViewSchema],
  'GET /openapi.json': ['This document']
}

/**
 * The schemas that have a name for programs: in the types of `swarm/client`. Name, meaning, schema, and whether programs send it
 * or get it. A schema stands after those that it has in it.
 */
export const NAMED_SCHEMAS: ReadonlyArray<readonly [string, string, z.ZodType, 'input' | 'output']> = [
  ['JobFields', 'A program and its requirements: the fields of a job file.', jobSchema(), 'input'],
  ['TrialJob', "The program and requirements of a study's trial.", jobSchema('study'), 'input'],
  ['ReplicaJob', "The program and requirements of a service's replica.", jobSchema('service'), 'input'],
  [
    'ProgramJob',
    'The settings shared by the jobs of a map, a study or a service, in the form that the node accepts.',
    jobs.ProgramJobSchema,
    'input'
  ],
  ['EndCause', 'Why a job ended.', EndCauseSchema, 'output'],
  ['Outcome', 'How a job ended.', OutcomeSchema, 'output'],
  ['Unit', 'A GPU, or the share of a CPU-only machine that a job gets.', Unit, 'output'],
  ['JobState', 'The state of a job.', JobSchema, 'output'],
  ['Receipt', 'The usage record of a lease, signed by both sides.', ReceiptSchema, 'output'],
  ['NodeEvent', 'An event. Most events have additional fields.', EventSchema, 'output'],
  ['MapState', 'The state of a map.', MapSchema, 'output'],
  ['StepsState', 'The state of a pipeline.', StepsSchema, 'output'],
  ['StudyState', 'The state of a study.', StudySchema, 'output'],
  ['ServiceState', 'The state of a service.', ServiceSchema, 'output'],
  ['ProviderState', 'What a node offers, and its leases.', ProviderSchema, 'output'],
  ['NodeStatus', 'Identity, addresses and reachability of a node, and what it offers.', StatusSchema, 'output']
]
