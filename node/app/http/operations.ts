/**
 * The summary and response schema of every operation. Request schemas come from the routes' validators. The OpenAPI
 * document and the tables in `docs/reference/http-api.md` are generated from this table, and a test compares it with
 * the routes.
 */
import * as z from 'zod'
import * as jobs from '../schema/jobs.ts'
import * as people from '../schema/people.ts'
import { VolumesSchema } from '../../jobs/volumes/schema.ts'
import { RepeatedSchema, RunningSchema, WARNINGS } from '../schema/run.ts'
import { JobsSchema } from '../schema/job-list.ts'
import { AgainQuoteSchema, JobQuoteSchema, QuoteSchema } from '../schema/models.ts'
import * as sharing from '../schema/sharing.ts'
import * as node from '../schema/status.ts'
import * as members from '../../jobs/members/schema.ts'
import { NetworkUsageSchema } from '../../jobs/usage/schema.ts'
import { TrustSchema } from '../../jobs/trust/schema.ts'
import { AuditNamesSchema, DatasetTrailSchema, JobHoldersSchema } from '../../jobs/audit/schema.ts'
import {
  EventHistorySchema,
  EventSchema,
  ForecastSchema,
  JobSchema,
  ReceiptsSchema,
  ResultSchema,
  TimelineSchema,
  VerdictSchema
} from '../../jobs/job-schema.ts'
import { ForwardEventSchema } from '../schema/forward.ts'
import { ProjectRemovedSchema, ProjectSchema } from '../../jobs/projects/schema.ts'
import { BannedSchema, BanViewSchema, FriendSchema, PeopleSchema } from '../../jobs/people/schema.ts'
import { TokenRevokedSchema, TokenSchema } from '../../jobs/tokens/schema.ts'
import { JoinedSchema, KeySchema, ServiceSchema } from '../../workloads/serving/schema.ts'
import { NetworkFileSchema, PeersSchema } from '../../network/schema.ts'
import { MachineUsageSchema } from '../../core/usage/schema.ts'
import { ProviderSchema, ProvidersSchema, StatusSchema } from '../../jobs/node-schema.ts'
import { ContactedSchema, HostedSchema, MissedSchema } from '../../jobs/hosted/schema.ts'
import { all } from '../../core/schema.ts'
import { DataAddedSchema, DataListSchema } from '../../files/data/schema.ts'
import { MapSchema, MapsSchema } from '../../workloads/maps/schema.ts'
import {
  StatementCheckResultSchema,
  EarningsSchema,
  StatementMarkResultSchema,
  StatementSchema,
  StatementsSchema
} from '../../jobs/bills/schema.ts'
import { GivenTakenSchema } from '../../jobs/receipts/schema.ts'
import { ServicesSchema } from '../schema/service-list.ts'
import { StepsListSchema, StepsSchema } from '../../workloads/pipelines/schema.ts'
import { StudiesSchema, StudySchema } from '../../workloads/studies/schema.ts'
import { MachineSchema, MachinesSchema, QueueSchema } from '../../jobs/machine-schema.ts'
import { AttestationSchema } from '../../jobs/attestation/schema.ts'
import { HostedDeputiesSchema, RemovedDeputiesSchema } from '../../deputies/host/schema.ts'
import * as deputy from '../../deputies/own/schema.ts'
import { DeputyRowsSchema, DeputyServicesSchema, ObstacleSchema } from '../schema/deputy.ts'
import { LimitSchema } from '../../jobs/limit/schema.ts'
import * as wallet from '../../jobs/wallet/schema.ts'

/**
 * `summary` may link to pages in `docs/`. `answer` is the response schema, `status` the success status, and `media` the
 * response's media type.
 */
export type Operation = [summary: string, answer?: z.ZodType, status?: number, media?: string]

const Text = z.string()
const ConfigRowSchema = z.object(all(z.string(), 'key', 'group', 'variable', 'flag', 'value', 'source', 'description'))

/** The response of an operation that only acknowledges success, such as `{ removed: true }`. */
const acknowledgement = (field: string): z.ZodType => z.object({ [field]: z.boolean() })

/** Keyed by the heading in the manual, then by `METHOD path`, with path parameters in hono's syntax. */
export const SECTIONS: Readonly<Record<string, Record<string, Operation>>> = {
  Node: {
    'GET /v1/status': ["Get the node's identity, addresses, reachability and offered resources", StatusSchema],
    'GET /v1/settings': [
      'Get the settings that the node started with, and the source of each',
      z.object({ settings: z.array(ConfigRowSchema) })
    ],
    'GET /v1/limit': ['Get the monthly limit, and the money spent in this month', LimitSchema],
    'PUT /v1/limit': [
      'Set and save the monthly limit. With `null`, jobs spend no money',
      LimitSchema.extend({ warning: z.string().optional().describe('why the limit will not survive a restart') })
    ],
    'GET /v1/peers': ['List known and connected peers', PeersSchema],
    'GET /v1/machines': ["List your machines, your friends' and those of your private network", MachinesSchema],
    'GET /v1/machines/:peer': ["Get one of them by its peer ID, its name or its owner's name", MachineSchema],
    'DELETE /v1/machines/:peer': [
      'Remove an offline member from that list until it is seen again',
      acknowledgement('forgotten')
    ],
    'GET /v1/queue': ['List the jobs that run or wait on those machines, with estimated starts', QueueSchema],
    'GET /v1/metrics': ['Get Prometheus metrics', Text, 200, 'text/plain'],
    'GET /v1/store': [
      'Get an unencrypted snapshot of the database, for [`swarm backup`](../providers/backup.md). Its format may change',
      Text,
      200,
      'application/octet-stream'
    ],
    'GET /v1/events': ['Stream live events as server-sent events', EventSchema, 200, 'text/event-stream'],
    'GET /openapi.json': ['Get the OpenAPI description of this API'],
    'POST /v1/dashboard': [
      'Serve the [dashboard](../providers/dashboard.md) on loopback and return a single-use URL',
      node.NodeDashboardSchema
    ],
    'PUT /v1/dashboard/network': [
      'Serve the dashboard to other devices at `host`, with TLS. Those devices can only view, pause and stop',
      node.NetworkDashboardSchema
    ],
    'DELETE /v1/dashboard/network': ['Turn off remote access to the dashboard', acknowledgement('closed')],
    'POST /v1/shutdown': ['Shut down the node gracefully', acknowledgement('stopping')]
  },
  Providers: {
    'POST /v1/drain': [
      "Stop accepting other people's jobs, and let running ones finish until `deadlineMs`. `stop` then shuts down " +
        'the node',
      ProviderSchema
    ],
    'POST /v1/provider/pause': [
      "Stop accepting other people's jobs for `forMs`. `now` also stops running jobs",
      ProviderSchema
    ],
    'GET /v1/provider/history': [
      'List the jobs that ran here between `fromAt` and `toAt`, with their requester and resource usage, and the ' +
        'hosts contacted for them',
      z.object({ jobs: z.array(HostedSchema), hosts: z.array(ContactedSchema).optional() })
    ],
    'GET /v1/provider/missed': [
      'Count the jobs of the last `days` that this machine could have run at a lower price',
      MissedSchema
    ],
    'POST /v1/provider/end': [
      "Stop another user's job on this machine, after it has had time to save its work, or refuse a queued one",
      z.object({ ending: z.array(z.string()), refused: z.array(z.string()).optional() })
    ],
    'POST /v1/provider/reclaim': [
      'Stop as many guests on this machine as your queued `job` needs, and start it next',
      z.object({ job: z.string(), ending: z.array(z.string()) })
    ],
    'GET /v1/provider/deputies': ['List the deputies that this machine runs for others', HostedDeputiesSchema],
    'DELETE /v1/provider/deputies/:who': [
      "Cancel the work of a person's deputies, and delete them",
      RemovedDeputiesSchema
    ],
    'POST /v1/provider/resume': ['Accept jobs again after a pause or a drain', ProviderSchema],
    'POST /v1/providers/search': [
      'Search for providers by querying the nodes that store their advertisements',
      ProvidersSchema
    ],
    'GET /v1/providers/quote': ['Ask providers what a job with these flags would cost this node', JobQuoteSchema],
    'GET /v1/provider': ["Get this node's offered resources and leases", ProviderSchema],
    'GET /v1/provider/usage': ["Get this machine's total utilization, now and over the last day", MachineUsageSchema],
    'PATCH /v1/provider': ['Change what this node offers. `save` persists the change across restarts', ProviderSchema]
  },
  'Network file, friends and bans': {
    'GET /v1/network-file': [
      "Get this node's copy of the network file: the bootstrap nodes and rules that the maintainers signed",
      node.PackedFileSchema
    ],
    'POST /v1/network-file': [
      'Submit a newer network file, which the node passes to its peers',
      NetworkFileSchema,
      201
    ],
    'GET /v1/people': ['List friends (who can run jobs here), bans and unused invitations', PeopleSchema],
    'GET /v1/people/names/:who': ['Get the machines of a friend or member', people.PersonSchema],
    'POST /v1/people/invitations': [
      "Create an invitation for one of a friend's machines",
      z.object({ invitation: z.string() }),
      201
    ],
    'DELETE /v1/people/invitations/:who': [
      "Withdraw a person's unused invitations, and keep the machines that have joined",
      PeopleSchema.pick({ invitations: true })
    ],
    'POST /v1/people/friends': [
      "Accept a friend's invitation, so that each of you can run jobs on the other's machine",
      FriendSchema,
      201
    ],
    'DELETE /v1/people/friends/:who': ['Remove a friend and stop accepting their jobs', FriendSchema],
    'POST /v1/people/bans': [
      'Ban a person or a peer ID, overriding all other permissions. `endJobs` also stops their running jobs',
      BannedSchema,
      201
    ],
    'DELETE /v1/people/bans/:who': ['Lift a ban', BanViewSchema],
    'GET /v1/people/own': [
      'List the other machines that you have [marked as your own](../guides/privacy.md#mark-your-own-machines)',
      people.OwnMachinesSchema
    ],
    'PUT /v1/people/own/:who': ["Mark a peer ID or a person's current machines as your own", people.OwnMachinesSchema],
    'DELETE /v1/people/own/:who': ['Stop counting a machine as your own', people.OwnMachinesSchema],
    'GET /v1/privacy': [
      'Get the setting `only`: [the providers that may see your jobs](../guides/privacy.md). It is empty until you choose, and the default applies',
      people.PrivacySchema
    ],
    'PUT /v1/privacy': ['Change and save the setting `only`; it applies to new jobs', people.PrivacySchema],
    'POST /v1/privacy/secrets': [
      "Remember the user's yes to uploading [known secrets](../guides/secrets.md#secrets-in-other-files)",
      people.AllowedSecretsSchema
    ],
    'POST /v1/privacy/check': [
      'Find out what strangers in the open network may receive of jobs without `only`. It sends nothing',
      people.ExposureSchema
    ],
    'GET /v1/people/tokens': [
      'List [join tokens](../providers/containers.md#join-tokens) and their machines',
      z.object({ tokens: z.array(TokenSchema) })
    ],
    'POST /v1/people/tokens': [
      'Create a reusable token with which machines join as your providers',
      z.object({ id: z.string(), token: z.string(), warnings: z.array(z.string()) }),
      201
    ],
    'DELETE /v1/people/tokens/:who': ['Revoke a join token by its ID, and remove its machines', TokenRevokedSchema],
    'GET /v1/attestation': [
      'List the images and machines that [`--only attested`](../guides/attestation.md) accepts, with verdicts and refusals',
      AttestationSchema
    ],
    'PUT /v1/attestation/images/:name': ['Accept an image by its measurements', AttestationSchema],
    'PUT /v1/attestation/machines/:name': [
      'Enrol a machine by its TPM key and firmware measurements',
      AttestationSchema
    ],
    'DELETE /v1/attestation/:name': ['Stop accepting an image or a machine', AttestationSchema],
    'GET /v1/people/projects': [
      "List the project keys that let [CI](../guides/ci.md) use your friends' machines",
      z.object({ projects: z.array(ProjectSchema) })
    ],
    'POST /v1/people/projects': [
      "Create a key that lets a project's ephemeral machines use friends' machines, within limits",
      z.object({ key: z.string() }),
      201
    ],
    'DELETE /v1/people/projects/:who': ["Revoke a project's key", ProjectRemovedSchema]
  },
  'Submit a workload': {
    'POST /v1/run/job': [
      'Run a program. `job` has the fields of a [job file](job-files.md), with paths relative to `folder`',
      RunningSchema,
      201
    ],
    'POST /v1/run/map': [
      'Run a [map](../guides/map.md) from the fields of a job file, over `inputs` written as you would type them in `folder`',
      MapSchema,
      201
    ],
    'POST /v1/run/study': [
      'Start a study from the fields of a [study file](../guides/studies.md)',
      StudySchema.extend(WARNINGS),
      201
    ],
    'POST /v1/run/service': [
      'Serve a `model` by name, or a program, from the fields of a [service file](services.md#service-files)',
      ServiceSchema.extend(WARNINGS),
      201
    ],
    'POST /v1/run/model': [
      'Start a new service for a `model`, with a few flags of `swarm serve`. It needs no directory',
      ServiceSchema.extend(WARNINGS),
      201
    ],
    'POST /v1/run/model/quote': ['Check such a request and get its price, without starting it', QuoteSchema]
  },
  Jobs: {
    'GET /v1/jobs': [
      "List this requester's jobs, newest first: by default the last 1,000. Filter " +
        'with `limit`, `state`, `sinceAt`, `name`, `text` (matches the name or command) and `id` (a prefix). For the ' +
        "next page, pass the response's `next` as `?before=`. `group=true` lists each workload once instead of its " +
        'jobs, and `parent` lists the jobs of one',
      JobsSchema
    ],
    'POST /v1/jobs': ['Submit a job: pack it, record it in the journal and offer it to providers', RunningSchema, 201],
    'POST /v1/jobs/forecast': [
      'Estimate the run time and start delay of `command` on `nodes` machines with `gpus` GPUs of model `gpu`. Uses' +
        ' earlier runs and contacts no other node',
      ForecastSchema
    ],
    'GET /v1/jobs/:job': ["Get a job's status", JobSchema],
    'GET /v1/jobs/:job/advice': [
      'Explain why a job has not succeeded and how to fix it. `lines` has the text that `swarm run` prints',
      z.object({ lines: z.array(z.string()) })
    ],
    'GET /v1/jobs/:job/submission': [
      'Get the options that a job was submitted with, without the values of environment variables',
      jobs.EarlierSubmissionSchema
    ],
    'GET /v1/jobs/:job/story': ["Get a job's full event history: events, spans and receipts", EventHistorySchema],
    'GET /v1/jobs/:job/road': [
      "Get a job's timeline: its event history without messages, reports and receipts. For a long job, this is much" +
        ' smaller',
      TimelineSchema
    ],
    'GET /v1/jobs/:job/logs': ['Read the log, or its `tail` lines', Text, 200, 'application/octet-stream'],
    'GET /v1/jobs/:job/reports': [
      'Get the metrics that the program reported over time, in at most 1,000 points',
      jobs.ReportsSchema
    ],
    'GET /v1/jobs/:job/files': ['List the downloaded result files, by provider', jobs.FilesSchema],
    'GET /v1/jobs/:job/file': [
      'Read the result file `path` from provider `peer`, or its first `limit` bytes',
      Text,
      200,
      'application/octet-stream'
    ],
    'POST /v1/jobs/:job/again': ['Resubmit a `swarm run` job with different `flags`', RepeatedSchema, 201],
    'POST /v1/jobs/:job/again/quote': ['Get the price and the differences, without resubmitting', AgainQuoteSchema],
    'POST /v1/jobs/:job/variables/match': [
      "Select the `hashes` that stand for values of the job's environment variables",
      jobs.ValueHashesSchema
    ],
    'GET /v1/jobs/:job/wait': ['Wait until the job reaches the requested state', JobSchema],
    'POST /v1/jobs/:job/stop': ['Stop a job', JobSchema],
    'POST /v1/jobs/:job/confirm': ['Accept or decline a plan', JobSchema],
    'POST /v1/jobs/:job/extend': [
      'Let a queued job wait longer in the same place, or raise the time limit of a running one',
      JobSchema
    ],
    'POST /v1/jobs/:job/replace': [
      'Replace `provider` with another provider, either `now` or after the program next writes to the job storage',
      JobSchema
    ],
    'POST /v1/jobs/:job/result': ["Get a job's result", ResultSchema],
    'POST /v1/jobs/:job/dashboard': ["Serve the job's Ray dashboard on loopback", jobs.RayDashboardSchema],
    'DELETE /v1/jobs/:job/dashboard': ["Close the job's Ray dashboard", acknowledgement('closed')],
    'POST /v1/jobs/:job/forward': [
      'Forward local ports to a running job while the request stays open. Status updates are streamed as ' +
        'server-sent events',
      ForwardEventSchema,
      200,
      'text/event-stream'
    ],
    'GET /v1/jobs/:job/attach': [
      "Connect to a job's shell, SSH server or standard input. Requires the header `Upgrade: swarm-attach`",
      Text,
      101,
      'application/octet-stream'
    ],
    'POST /v1/jobs/:job/notebook': ['Serve the JupyterLab of a `swarm notebook` job on loopback', jobs.DashboardSchema]
  },
  'Managed networks': {
    'GET /v1/network/members': ['List the members, open invitations and removed machines', members.MembersSchema],
    'POST /v1/network/invitations': ['Invite one machine of a person', z.object({ invitation: z.string() }), 201],
    'DELETE /v1/network/members/:who': ['Remove a person or one machine', members.MembersChangedSchema],
    'PUT /v1/network/members/:who': ['Undo a removal', members.MembersChangedSchema],
    'POST /v1/network/admins': ['Appoint or drop an admin with the recovery key', members.AdminsChangedSchema],
    'GET /v1/network/limits': ["Show the limits on each person's GPUs and on a job's time", members.LimitsSchema],
    'PATCH /v1/network/limits': ['Change the limits, as an admin', members.LimitsChangedSchema],
    'GET /v1/network/usage': ['Sum GPU time by person and machine; members get only their own', NetworkUsageSchema],
    'GET /v1/network/upgrade': ['Show what an upgrade to a managed network would change', members.UpgradePlanSchema],
    'POST /v1/network/charter': ['Make this network a managed one, as its admin', z.object({ id: z.string() }), 201],
    'POST /v1/network/upgrade': ["Follow another node's upgrade", z.object({ id: z.string() })]
  },
  Deputy: {
    'GET /v1/deputy': ["Get this user's deputy, and its last report", deputy.OwnDeputySchema],
    'PUT /v1/deputy': ["Choose a host, whose owner can then read the user's detached work", deputy.OwnDeputySchema],
    'DELETE /v1/deputy': [
      "Revoke the deputy's key, and delete it with its work and results",
      deputy.DeputyRemovedSchema
    ],
    'PUT /v1/deputy/logins': ["Say which kinds of login the deputy's host may get", deputy.OwnDeputySchema],
    'GET /v1/deputy/jobs': ["List the jobs and workloads in the deputy's report", DeputyRowsSchema],
    'GET /v1/deputy/services': ["List the services in the deputy's report", DeputyServicesSchema],
    'GET /v1/deputy/hosts': ['Ask which machines would run a deputy', deputy.HostOffersSchema],
    'POST /v1/deputy/check': ['Ask whether jobs may go to the deputy', ObstacleSchema]
  },
  Wallet: {
    'GET /v1/wallet': ["Read the wallet's balances and payment channels from its chain", wallet.WalletSchema],
    'PATCH /v1/wallet': ['Create the wallet, or change its settings', wallet.WalletSchema],
    'POST /v1/wallet/claim': ['Claim all earnings, and pay them out', wallet.ClaimedSchema],
    'POST /v1/wallet/withdraw': [
      'Find all unused deposits, ask for refunds, and withdraw the rest',
      wallet.WithdrawnSchema
    ],
    'POST /v1/wallet/send': ['Send money from the wallet. Repeating the request sends it again', wallet.SentSchema]
  },
  Receipts: {
    'GET /v1/trust': ['List how much this node risks with each provider that it pays through a channel', TrustSchema],
    'PUT /v1/trust': ["Set a provider's allowance", TrustSchema],
    'GET /v1/receipts': [
      "List signed usage receipts, newest first. With `?limit=500`, pass the response's `next` as `?after=` for the" +
        ' next page',
      ReceiptsSchema
    ],
    'GET /v1/earnings': ['Get what this node earned, spent, owes and claimed, by month', EarningsSchema],
    'GET /v1/statement': ["Get a month's statement for a name or a peer ID", StatementSchema],
    'GET /v1/statements': ["Get a month's statements for everybody with receipts in it", StatementsSchema],
    'POST /v1/statement/check': ["Check a statement against this node's records", StatementCheckResultSchema],
    'POST /v1/statement/mark': ['Mark the receipts of a statement as paid or unpaid', StatementMarkResultSchema],
    'GET /v1/receipts/sum': [
      'Get the compute that this node provided and used since `sinceAt`, in total and per day',
      GivenTakenSchema
    ],
    'POST /v1/receipts/verify': ['Verify a receipt', VerdictSchema]
  },
  'Uploads, notebooks and datasets': {
    'POST /v1/uploads': ["Start uploading a job's working directory", z.object({ upload: z.string() }), 201],
    'PUT /v1/uploads/:upload/file': [
      'Add the file or empty directory `path`. The body is its content, with no size limit',
      acknowledgement('added'),
      201
    ],
    'POST /v1/uploads/:upload/run': [
      'Run `command` in the uploaded directory with `swarm run` `flags`, and discard the upload unless `keep` is set',
      RunningSchema,
      201
    ],
    'POST /v1/uploads/:upload/finetune': [
      'Fine-tune a `model` on the uploaded `file` as `swarm finetune` does, and keep the upload for `--resume`',
      RunningSchema,
      201
    ],
    'POST /v1/uploads/:upload/finetune/quote': ['Check the examples and get the price, without training', QuoteSchema],
    'DELETE /v1/uploads/:upload': ['Discard an upload', acknowledgement('removed')],
    'POST /v1/notebooks': ['Start JupyterLab on a provider, optionally with `gpus`', RunningSchema, 201],
    'GET /v1/data': ['List named datasets and the size of the cache', DataListSchema],
    'GET /v1/data/pinned': [
      'List the local paths that unfinished work reads, and that must not change',
      z.object({
        pinned: z.array(
          z.object({
            path: z.string(),
            except: z.array(z.string()),
            yieldsTo: z.array(z.string()).describe('the jobs whose results may still be applied to it')
          })
        )
      })
    ],
    'POST /v1/data': ['Register a named dataset and hash it; `only` gives it a rule', DataAddedSchema, 201],
    'POST /v1/data/admit': [
      'Check files against the rules of datasets before you send them into a running job or to another node',
      z.object({
        admitted: z.boolean(),
        paths: z.int().optional(),
        datasets: z.array(z.string()).optional().describe('the named datasets that the files belong to or derive from')
      })
    ],
    'DELETE /v1/data/:name': ['Remove the name and the rule of a dataset', acknowledgement('removed')],
    'GET /v1/volumes': ["Ask providers for this node's volumes", VolumesSchema],
    'DELETE /v1/volumes/:name': ['Remove a volume from providers, and list what was removed', VolumesSchema],
    'GET /v1/audit/names': ['List the dataset names that the audit trail knows', AuditNamesSchema],
    'GET /v1/audit/members': ['List who admitted and removed whom in a managed network', members.MemberDecisionsSchema],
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
    'PUT /v1/data/buckets/login': [
      'Set the endpoint and keys for [`s3://` URLs](../guides/buckets.md)',
      acknowledgement('kept')
    ],
    'DELETE /v1/data/buckets/login': [
      "Delete the logins for buckets, models and images, also those of the user's deputy",
      deputy.LogoutSchema
    ],
    'PUT /v1/data/hub-token': [
      'Set the token that the node uses to download private or gated models',
      acknowledgement('kept')
    ],
    'PUT /v1/data/image-login': [
      'Set the credentials that the node uses to pull a private container image',
      acknowledgement('kept')
    ]
  },
  Studies: {
    'GET /v1/studies': ["List this requester's studies", StudiesSchema],
    'POST /v1/studies': ['Start a study, or resume an identical one', StudySchema, 201],
    'GET /v1/studies/:study': ["Get a study's status", StudySchema],
    'GET /v1/studies/:study/wait': ['Wait until the study changes', StudySchema],
    'POST /v1/studies/:study/resume': ['Resume a stopped study', StudySchema],
    'POST /v1/studies/:study/stop': ['Stop a study and its trials', StudySchema],
    'DELETE /v1/studies/:study': ['Remove a study and keep its output', acknowledgement('removed')]
  },
  Pipelines: {
    'GET /v1/steps': ["List this node's pipelines", StepsListSchema],
    'POST /v1/steps': ['Start a pipeline, or rerun its failed and changed steps', StepsSchema, 201],
    'GET /v1/steps/:steps': ["Get a pipeline's status", StepsSchema],
    'GET /v1/steps/:steps/wait': ['Wait until the pipeline changes after version `since`', StepsSchema],
    'POST /v1/steps/:steps/stop': ['Stop a pipeline and its jobs', StepsSchema],
    'DELETE /v1/steps/:steps': [
      'Remove a pipeline that is not running, and keep its results',
      acknowledgement('removed')
    ]
  },
  Maps: {
    'GET /v1/maps': ["List this node's maps", MapsSchema],
    'POST /v1/maps': [
      'Run a program over many inputs. A map with the same name runs only missing or changed pieces',
      MapSchema,
      201
    ],
    'GET /v1/maps/:map': ["Get a map's status", MapSchema],
    'GET /v1/maps/:map/wait': ['Wait until the map changes', MapSchema],
    'POST /v1/maps/:map/resume': ['Resume a map that has ended', MapSchema],
    'POST /v1/maps/:map/stop': ['Stop a map and its jobs', MapSchema],
    'DELETE /v1/maps/:map': ['Remove a map and keep its output', acknowledgement('removed')]
  },
  Services: {
    'GET /v1/services': ['List services, with the endpoint and API key for clients', ServicesSchema],
    'POST /v1/services': ['Start a service, or update the service with this name without downtime', ServiceSchema, 201],
    'GET /v1/services/:service': ['Get the status of a service and its replicas', ServiceSchema],
    'POST /v1/services/:service/chat': [
      "Chat with a served model. The response is streamed in OpenAI's format",
      Text,
      200,
      'text/event-stream'
    ],
    'GET /v1/services/:service/wait': ['Wait until the service changes', ServiceSchema],
    'PATCH /v1/services/:service': [
      'Change the number of replicas and `parallelRequests`. 0 replicas scales the service to zero',
      ServiceSchema
    ],
    'POST /v1/services/:service/replace': [
      'Allow an update that needs brief downtime because there is no capacity for an extra replica',
      ServiceSchema
    ],
    'DELETE /v1/services/:service': ['Stop a service and its replicas', acknowledgement('stopped')]
  },
  'Service sharing and API keys': {
    'GET /v1/sharing/keys': [
      "List other people's API keys and invitations, with their usage",
      z.object({ keys: z.array(KeySchema) })
    ],
    'POST /v1/sharing/keys': [
      'Create an API key for clients on other machines',
      KeySchema.and(z.object({ key: z.string() })),
      201
    ],
    'DELETE /v1/sharing/keys/:name': ['Revoke an API key or an invitation', acknowledgement('removed')],
    'POST /v1/sharing/invitations': [
      'Invite another node to a service',
      KeySchema.and(z.object({ invitation: z.string() })),
      201
    ],
    'POST /v1/sharing/joined': ["Accept an invitation to another node's service", JoinedSchema, 201],
    'DELETE /v1/sharing/joined/:name': ["Stop using another node's service", acknowledgement('left')],
    'GET /v1/sharing/joined/:name': ['Check whether its invitation still works', z.object({ isAdmitted: z.boolean() })],
    'PUT /v1/sharing/network': ['Accept requests from other machines at this address', sharing.NetworkSchema],
    'DELETE /v1/sharing/network': [
      'Accept requests only from this machine and from invited nodes',
      sharing.NetworkSchema
    ]
  }
}

export const OPERATIONS: Readonly<Record<string, Operation>> = Object.fromEntries(
  Object.values(SECTIONS).flatMap((section) => Object.entries(section))
)
