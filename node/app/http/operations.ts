/**
 * What every operation of the API is for and what it answers. What it takes is read from the checks of its route: the OpenAPI
 * document is made of both, and a test compares this table with the routes.
 */
import * as z from 'zod'
import { jobSchema } from '../../jobs/fields/schema.ts'
import { all, EndCauseSchema, OutcomeSchema, Unit } from './schema/common.ts'
import { DataListSchema, DataSchema } from './schema/data.ts'
import * as jobs from './schema/jobs.ts'
import { MapSchema, MapsSchema } from './schema/maps.ts'
import * as people from './schema/people.ts'
import { ProvidersSchema } from './schema/providers.ts'
import { GivenTakenSchema, ReceiptSchema, ReceiptsSchema, VerdictSchema } from './schema/receipts.ts'
import { RunningSchema } from './schema/run.ts'
import { ServiceSchema, ServicesSchema } from './schema/services.ts'
import * as sharing from './schema/sharing.ts'
import * as node from './schema/status.ts'
import { StepsListSchema, StepsSchema } from './schema/steps.ts'
import { StudiesSchema, StudySchema } from './schema/studies.ts'

/** One method of one path. `status` is that of a success, and `media` that of the answer. */
export type Operation = [summary: string, answer?: z.ZodType, status?: number, media?: string]

const Text = z.string()
const ConfigRowSchema = z.object(all(z.string(), 'key', 'group', 'variable', 'flag', 'value', 'source', 'description'))

/** The answer of an operation that only says that it has done something. */
const done = (what: string): z.ZodType => z.object({ [what]: z.boolean() })

/** By `METHOD path`, with parameters in the path as hono writes them. */
export const OPERATIONS: Readonly<Record<string, Operation>> = {
  'GET /v1/settings': [
    'The settings with which this node was started, and where each comes from',
    z.object({ settings: z.array(ConfigRowSchema) })
  ],
  'GET /v1/status': ['Identity, addresses and reachability of this node, and what it offers', node.StatusSchema],
  'GET /v1/peers': ['Known and connected peers', node.PeersSchema],
  'GET /v1/metrics': ['Prometheus metrics', Text, 200, 'text/plain'],
  'GET /v1/events': ['Live events, as server-sent events', jobs.EventSchema, 200, 'text/event-stream'],
  'POST /v1/dashboard': ["Open this node's page on loopback; the address works once", node.NodeDashboardSchema],
  'PUT /v1/dashboard/network': [
    'Open the page for phones and other machines at this address, with TLS; they may look, pause and stop',
    node.NetworkDashboardSchema
  ],
  'DELETE /v1/dashboard/network': ['Close it for other machines', done('closed')],
  'POST /v1/shutdown': ['Stop this node', done('stopping')],
  'POST /v1/drain': ['Take no new jobs of others, and let those that run here end', node.ProviderSchema],
  'POST /v1/providers/search': ['Search the network for providers', ProvidersSchema],
  'GET /v1/provider': ['What this node offers, and its leases', node.ProviderSchema],
  'GET /v1/provider/usage': [
    "How busy this machine's GPUs, cores and memory are and were in the last day, whoever uses them",
    node.MachineUsageSchema
  ],
  'PATCH /v1/provider': ['Change what this node offers', node.ProviderSchema],
  'POST /v1/provider/pause': ['Take no new jobs of others for some time', node.ProviderSchema],
  'GET /v1/provider/history': [
    'What has run on this machine from `fromAt` to `toAt`: whose it was, and how much it took',
    z.object({ jobs: z.array(node.HostedSchema) })
  ],
  'GET /v1/provider/missed': [
    'Jobs of the last `days` that this machine could have run, had it cost less',
    node.MissedSchema
  ],
  'POST /v1/provider/end': [
    'End one job of somebody else that runs here; it may save its work first',
    z.object({ ending: z.array(z.string()) })
  ],
  'POST /v1/provider/resume': ['Take jobs again, after a pause or a drain', node.ProviderSchema],
  'POST /v1/run/job': [
    'Run a program, with the fields of a job file; paths in it are relative to `folder`',
    RunningSchema,
    201
  ],
  'POST /v1/run/map': [
    'Run a program for many pieces, with the fields of a job file; paths are relative to `folder`',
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
  'GET /v1/jobs': ['Jobs that this node requested, the newest first', jobs.JobsSchema],
  'POST /v1/jobs': ['Pack, journal and offer a job', jobs.SubmittedSchema, 201],
  'POST /v1/jobs/forecast': [
    'How long a program will probably run and how soon it begins, by earlier runs; nobody is asked',
    jobs.ForecastSchema
  ],
  'GET /v1/jobs/:job/advice': [
    'Why a job has not succeeded and what helps, in lines',
    z.object({ lines: z.array(z.string()) })
  ],
  'GET /v1/jobs/:job': ['State of a job', jobs.JobSchema],
  'GET /v1/jobs/:job/submission': [
    'How a job was asked for, without the values of variables',
    jobs.EarlierSubmissionSchema
  ],
  'GET /v1/jobs/:job/story': ['Events, spans and receipts of a job', jobs.EventHistorySchema],
  'GET /v1/jobs/:job/logs': ['Bytes of the log from an offset on', Text, 200, 'application/octet-stream'],
  'GET /v1/jobs/:job/wait': ['Wait until a job reaches a phase', jobs.JobSchema],
  'POST /v1/jobs/:job/stop': ['Stop a job', jobs.JobSchema],
  'POST /v1/jobs/:job/confirm': ['Accept or decline a plan', jobs.JobSchema],
  'POST /v1/jobs/:job/replace': [
    'Let another provider take the place of one, now or once the program has stored something',
    jobs.JobSchema
  ],
  'POST /v1/jobs/:job/result': ['Result of an ended job', jobs.ResultSchema],
  'GET /v1/jobs/:job/attach': [
    'Connect to a shell or the SSH server in a running job, with the header `Upgrade: swarm-attach`',
    Text,
    101,
    'application/octet-stream'
  ],
  'POST /v1/jobs/:job/dashboard': ["Open the job's Ray dashboard on loopback", jobs.DashboardSchema],
  'DELETE /v1/jobs/:job/dashboard': ["Close the job's Ray dashboard", done('closed')],
  'POST /v1/jobs/:job/forward': [
    'Forward ports of this machine into a running job while this request is open, and say what happens to them',
    jobs.ForwardEventSchema,
    200,
    'text/event-stream'
  ],
  'POST /v1/jobs/:job/notebook': ['Open the JupyterLab of a `swarm notebook` on loopback', jobs.DashboardSchema],
  'GET /v1/jobs/:job/road': [
    'The story of a job without messages, reports and receipts, which are most of a long one',
    jobs.TimelineSchema
  ],
  'GET /v1/jobs/:job/reports': ['What the program reported over time, in at most 1,000 points', jobs.ReportsSchema],
  'POST /v1/jobs/:job/again': [
    'Submit a job of `swarm run` once more, with other flags if `flags` has any',
    jobs.SubmittedSchema,
    201
  ],
  'GET /v1/jobs/:job/files': ['The files that came back of a job that has ended, by provider', jobs.FilesSchema],
  'GET /v1/jobs/:job/file': ['One of these files, or its first `limit` bytes', Text, 200, 'application/octet-stream'],
  'GET /v1/receipts': ['Receipts of this node', ReceiptsSchema],
  'GET /v1/receipts/sum': [
    'What this machine gave others and what this node took of others, in all and by day',
    GivenTakenSchema
  ],
  'POST /v1/receipts/verify': ['Check a receipt', VerdictSchema],
  'GET /v1/data': ['Named data sets, and the size of the cache', DataListSchema],
  'POST /v1/data': ['Name a data set and hash it', DataSchema, 201],
  'PUT /v1/data/hub-token': [
    "Read gated and private models of a hub with this token, for this node's own jobs",
    done('kept')
  ],
  'PUT /v1/data/image-login': [
    "Read a private container image with this login, for this node's own jobs",
    done('kept')
  ],
  'DELETE /v1/data/:name': ['Forget the name of a data set', done('removed')],
  'GET /v1/studies': ['All studies of this node', StudiesSchema],
  'POST /v1/studies': ['Start a study, or continue one with the same settings', StudySchema, 201],
  'GET /v1/studies/:study': ['State of a study', StudySchema],
  'GET /v1/studies/:study/wait': ['Wait until a study changes', StudySchema],
  'POST /v1/studies/:study/resume': ['Continue a study that was stopped', StudySchema],
  'POST /v1/studies/:study/stop': ['Stop a study and its trials', StudySchema],
  'DELETE /v1/studies/:study': ['Forget a study; its output stays', done('removed')],
  'GET /v1/steps': ['Steps of files that this node looks after', StepsListSchema],
  'POST /v1/steps': [
    'Start jobs that depend on each other, or go on with what has failed or changed of them',
    StepsSchema,
    201
  ],
  'GET /v1/steps/:steps': ['State of steps', StepsSchema],
  'GET /v1/steps/:steps/wait': ['Wait until steps have changed since version `since`', StepsSchema],
  'POST /v1/steps/:steps/stop': ['Stop steps and their jobs', StepsSchema],
  'DELETE /v1/steps/:steps': ['Forget steps that do not run; their results stay', done('removed')],
  'GET /v1/maps': ['All maps of this node', MapsSchema],
  'POST /v1/maps': [
    'Run a program for many pieces. One with the same name does only what is missing or has changed',
    MapSchema,
    201
  ],
  'GET /v1/maps/:map': ['State of a map', MapSchema],
  'GET /v1/maps/:map/wait': ['Wait until a map changes', MapSchema],
  'POST /v1/maps/:map/resume': ['Go on with a map that has ended', MapSchema],
  'POST /v1/maps/:map/stop': ['Stop a map and its jobs', MapSchema],
  'DELETE /v1/maps/:map': ['Forget a map; its results stay', done('removed')],
  'GET /v1/services': ['All services of this node, with their address and key', ServicesSchema],
  'POST /v1/services': ['Start a service, or change the one with this name without a break', ServiceSchema, 201],
  'GET /v1/services/:service': ['State of a service', ServiceSchema],
  'GET /v1/services/:service/wait': ['Wait until a service changes', ServiceSchema],
  'PATCH /v1/services/:service': ['Change the number of replicas; with 0 the service rests', ServiceSchema],
  'POST /v1/services/:service/replace': [
    'Let the old program end before the changed one runs, if no provider has room for both',
    ServiceSchema
  ],
  'DELETE /v1/services/:service': ['Stop a service and its replicas', done('stopped')],
  'GET /v1/sharing/keys': [
    'Keys and invitations of other people, with what they have used',
    z.object({ keys: z.array(sharing.KeySchema) })
  ],
  'POST /v1/sharing/keys': [
    'Make a key for programs of other machines',
    sharing.KeySchema.and(z.object({ key: z.string() })),
    201
  ],
  'DELETE /v1/sharing/keys/:name': ['Withdraw a key or an invitation', done('removed')],
  'POST /v1/sharing/invitations': [
    'Invite another node to a service',
    sharing.KeySchema.and(z.object({ invitation: z.string() })),
    201
  ],
  'POST /v1/sharing/joined': ['Accept an invitation of another node', sharing.JoinedSchema, 201],
  'DELETE /v1/sharing/joined/:name': ['Stop using a service of another node', done('left')],
  'PUT /v1/sharing/network': ['Let programs of other machines in at this address', sharing.NetworkSchema],
  'DELETE /v1/sharing/network': ['Let only programs of this machine and invited nodes in', sharing.NetworkSchema],
  'POST /v1/services/:service/chat': [
    "Talk to a served model; the answer comes in pieces, in the form of OpenAI's API",
    Text,
    200,
    'text/event-stream'
  ],
  'POST /v1/uploads': ['Begin to upload a folder, for a job that runs in it', z.object({ upload: z.string() }), 201],
  'PUT /v1/uploads/:upload/file': ['Add a file to it; the body is its content', done('added'), 201],
  'POST /v1/uploads/:upload/run': [
    'Run a program in the folder, with flags of `swarm run`. What `swarm run` leaves out is left out',
    jobs.SubmittedSchema,
    201
  ],
  'POST /v1/notebooks': ['Start JupyterLab on a leased machine', jobs.SubmittedSchema, 201],
  'DELETE /v1/uploads/:upload': ['Forget an uploaded folder', done('removed')],
  'GET /v1/network-file': [
    "The newest file that the keepers of this node's network have signed",
    node.PackedFileSchema
  ],
  'POST /v1/network-file': ['Take a newer network file, and pass it on to others', node.NetworkFileSchema, 201],
  'GET /v1/people': [
    'Friends, whose jobs may run here, bans, and invitations that nobody has used yet',
    people.PeopleSchema
  ],
  'POST /v1/people/invitations': [
    'Make an invitation for one machine of a friend',
    z.object({ invitation: z.string() }),
    201
  ],
  'POST /v1/people/friends': [
    'Accept the invitation of a friend: jobs of both sides may run at the other one',
    people.FriendSchema,
    201
  ],
  'DELETE /v1/people/friends/:who': ['Take no more jobs of a friend', people.FriendSchema],
  'GET /v1/people/projects': [
    'Projects of which fresh machines use those of friends',
    z.object({ projects: z.array(people.ProjectSchema) })
  ],
  'POST /v1/people/projects': [
    'Make a key with which fresh machines of a project use those of friends, within limits',
    z.object({ key: z.string() }),
    201
  ],
  'DELETE /v1/people/projects/:who': ['Withdraw the key of a project', people.ProjectRemovedSchema],
  'POST /v1/people/bans': [
    'Take no jobs of a person or a peer id, whatever else allows them; `endJobs` also ends those that run',
    people.BannedSchema,
    201
  ],
  'DELETE /v1/people/bans/:who': ['End a ban', people.BanViewSchema],
  'GET /openapi.json': ['This document']
}

/**
 * The schemas that have a name for programs: in the types of `swarm/client`. Name, meaning, schema, and whether programs send it
 * or get it. A schema stands after those that it has in it.
 */
export const NAMED_SCHEMAS: ReadonlyArray<readonly [string, string, z.ZodType, 'input' | 'output']> = [
  ['JobFields', 'What a program is and needs: the fields of a job file.', jobSchema(), 'input'],
  ['TrialJob', 'What a trial of a study is and needs.', jobSchema('study'), 'input'],
  ['ReplicaJob', 'What a replica of a service is and needs.', jobSchema('service'), 'input'],
  [
    'ProgramJob',
    'What the jobs of a map, a study or a service have in common, as a node takes it.',
    jobs.ProgramJobSchema,
    'input'
  ],
  ['EndCause', 'Why a job has ended.', EndCauseSchema, 'output'],
  ['Outcome', 'How a job has ended.', OutcomeSchema, 'output'],
  ['Unit', 'A GPU, or the part of a machine without one that a job gets.', Unit, 'output'],
  ['JobState', 'Where a job stands.', jobs.JobSchema, 'output'],
  ['Receipt', 'What both sides have signed of a lease.', ReceiptSchema, 'output'],
  ['NodeEvent', 'Something that has happened. Most events have more fields of their own.', jobs.EventSchema, 'output'],
  ['MapState', 'Where a map stands.', MapSchema, 'output'],
  ['StepsState', 'Where the steps of a file stand.', StepsSchema, 'output'],
  ['StudyState', 'Where a study stands.', StudySchema, 'output'],
  ['ServiceState', 'Where a service stands.', ServiceSchema, 'output'],
  ['ProviderState', 'What a node offers, and its leases.', node.ProviderSchema, 'output'],
  ['NodeStatus', 'Identity, addresses and reachability of a node, and what it offers.', node.StatusSchema, 'output']
]
