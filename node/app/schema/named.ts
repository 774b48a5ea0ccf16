/** The schemas that have a name in the OpenAPI document and in the types of `swarm/client`. */
import type * as z from 'zod'
import { jobSchema } from '../../jobs/fields/schema.ts'
import * as jobs from './jobs.ts'
import { VolumesSchema } from '../../jobs/volumes/schema.ts'
import { DatasetTrailSchema, JobHoldersSchema } from '../../jobs/audit/schema.ts'
import { EventSchema, JobSchema, ReceiptSchema, TimelineSchema } from '../../jobs/job-schema.ts'
import { SubmittedSchema } from '../../jobs/submitted-schema.ts'
import { ProjectSchema } from '../../jobs/projects/schema.ts'
import { FriendSchema } from '../../jobs/people/schema.ts'
import { TokenSchema } from '../../jobs/tokens/schema.ts'
import { KeySchema, ServiceSchema } from '../../workloads/serving/schema.ts'
import { NetworkFileSchema } from '../../network/schema.ts'
import { MeterSchema } from '../../core/usage/schema.ts'
import { ProviderSchema, StatusSchema } from '../../jobs/node-schema.ts'
import { EndCauseSchema, OutcomeSchema, PoolSchema, Unit, VersionsSchema } from '../../jobs/protocol-schema.ts'
import { DataListSchema } from '../../files/data/schema.ts'
import { MapSchema } from '../../workloads/maps/schema.ts'
import { StepsSchema } from '../../workloads/pipelines/schema.ts'
import { StudySchema } from '../../workloads/studies/schema.ts'
import { WorkloadSchema } from '../../workloads/base/schema.ts'
import { Needs } from './common.ts'

/** Name, description, schema, and whether clients send or receive it. A schema comes after those that it contains. */
export const NAMED_SCHEMAS: ReadonlyArray<readonly [string, string, z.ZodType, 'input' | 'output']> = [
  ['JobFields', 'A program and its requirements: the fields of a job file.', jobSchema(), 'input'],
  ['TrialJob', "The program and requirements of a study's trial.", jobSchema('study'), 'input'],
  ['ReplicaJob', "The program and requirements of a service's replica.", jobSchema('service'), 'input'],
  ['JobNeeds', 'The requirements of a job, in the form that the node accepts.', Needs, 'input'],
  [
    'ProgramJob',
    'The settings shared by the jobs of a map, a study or a service, in the form that the node accepts.',
    jobs.ProgramJobSchema,
    'input'
  ],
  ['EndCause', 'Why a job ended.', EndCauseSchema, 'output'],
  ['Outcome', 'How a job ended.', OutcomeSchema, 'output'],
  ['Unit', 'A GPU, or the share of a CPU-only machine that a job gets.', Unit, 'output'],
  ['Versions', 'What is installed at a provider.', VersionsSchema, 'output'],
  ['PoolState', 'The state of a pool.', PoolSchema, 'output'],
  ['UsageLevels', 'One sample of utilization.', MeterSchema.shape.now, 'output'],
  ['UsageMeter', 'The utilization of a GPU, or of CPU cores and memory.', MeterSchema, 'output'],
  ['NetworkFile', 'What the maintainers of a network have signed.', NetworkFileSchema, 'output'],
  ['Friend', 'A friend and their machines.', FriendSchema, 'output'],
  ['JoinToken', 'A join token and its machines.', TokenSchema, 'output'],
  ['ProjectKey', "A project's key and its limits.", ProjectSchema, 'output'],
  ['ApiKey', 'An API key or an invitation to a service, with its usage.', KeySchema, 'output'],
  ['Dataset', 'A named dataset.', DataListSchema.shape.sets.element, 'output'],
  ['Volumes', 'Volumes at providers.', VolumesSchema, 'output'],
  ['SubmittedJob', 'What a job was pinned to when it was submitted.', SubmittedSchema, 'output'],
  ['JobState', 'The state of a job.', JobSchema, 'output'],
  ['Receipt', 'The usage record of a lease, signed by both sides.', ReceiptSchema, 'output'],
  ['NodeEvent', 'An event. Most events have additional fields.', EventSchema, 'output'],
  ['WorkloadState', 'What the states of all workloads have in common.', WorkloadSchema, 'output'],
  ['JobTimeline', "A job's state, events and spans.", TimelineSchema, 'output'],
  ['DataHolder', 'A provider that has had a job or a dataset.', JobHoldersSchema.shape.holders.element, 'output'],
  ['DatasetTrail', 'The audit trail of a dataset.', DatasetTrailSchema, 'output'],
  ['MapState', 'The state of a map.', MapSchema, 'output'],
  ['StepsState', 'The state of a pipeline.', StepsSchema, 'output'],
  ['StudyState', 'The state of a study.', StudySchema, 'output'],
  ['ServiceState', 'The state of a service.', ServiceSchema, 'output'],
  ['ProviderState', 'What a node offers, and its leases.', ProviderSchema, 'output'],
  ['NodeStatus', 'Identity, addresses and reachability of a node, and what it offers.', StatusSchema, 'output']
]
