/** The buttons beside a job or a person. Every list takes them from here, so that all offer the same. */
import type { ComponentChildren, JSX } from 'preact'
import { useContext } from 'preact/hooks'
import { isMemberEntry } from '../../../core/text/only.ts'
import type { Ban } from '../../../jobs/people/people.ts'
import type { WorkloadRow } from '../../../workloads/list/rows.ts'
import { shortPeer } from '../../format/units.ts'
import { apiRequest } from '../api.tsx'
import { Button, ConfirmButton } from './controls.tsx'
import { IS_REMOTE_VIEWER, UntrustedText } from './layout.tsx'
import { ViewerContext } from './viewer.ts'

/** The user of a machine, with the names that this node has for her. */
export interface Person {
  requester: string
  friend?: string | undefined
  knownAs?: string | undefined
}

/** A job that runs or waits on this machine. Offers carry no name, so a queued job has only its ID. */
interface HostedJob {
  job: string
  name?: string
  isQueued?: boolean
}

export function personText({ friend, knownAs, requester }: Person): string {
  return friend ?? knownAs ?? shortPeer(requester)
}

/** A ban lists a person's own machines, so her deputy is found by her name. */
export function banOf({ friend, knownAs = '', requester }: Person, bans: readonly Ban[]): Ban | undefined {
  const verifiedName = friend ?? (isMemberEntry(knownAs) ? knownAs : requester)
  return bans.find(({ name }) => name === verifiedName) ?? bans.find(({ peers }) => peers.includes(requester))
}

/** What the owner of this machine can do: stop or refuse a job, and ban or unban a person. */
export function OwnerActions(props: { person: Person; job?: HostedJob; children?: ComponentChildren }): JSX.Element {
  return (
    <div class="actions">
      {props.job !== undefined && <EndHostedJob {...props.job} />}
      {!IS_REMOTE_VIEWER && <BanOrUnban person={props.person} />}
      {props.children}
    </div>
  )
}

function EndHostedJob({ job, name = job, isQueued = false }: HostedJob): JSX.Element {
  const verb = isQueued ? 'Refuse' : 'Stop'
  return (
    <ConfirmButton
      button={verb}
      of={name}
      title={`${verb} this job?`}
      confirm={`${verb} job`}
      request={['POST', 'provider/end', { job }]}
    >
      <UntrustedText>{name}</UntrustedText>{' '}
      {isQueued
        ? "leaves this machine's queue. It can still run elsewhere."
        : 'can save a checkpoint first. It resumes elsewhere only if its requester allows restarts.'}
    </ConfirmButton>
  )
}

function BanOrUnban({ person }: { person: Person }): JSX.Element | null {
  const { peer, people } = useContext(ViewerContext)
  const who = person.requester
  const name = personText(person)
  const ban = banOf(person, people.data?.bans ?? [])
  if (ban !== undefined)
    return (
      <Button of={name} onClick={async () => await apiRequest('DELETE', `people/bans/${encodeURIComponent(ban.name)}`)}>
        Unban
      </Button>
    )
  if (who === peer || people.data?.yourMachines?.includes(who) === true) return null
  return (
    <ConfirmButton
      button="Ban"
      of={name}
      title="Ban this user?"
      request={['POST', 'people/bans', { who, wholePerson: true, endJobs: true }]}
    >
      <UntrustedText>{name}</UntrustedText> can no longer run jobs on this machine. Their running jobs will be stopped.
    </ConfirmButton>
  )
}

/** Stops one of the user's own jobs, wherever it runs. */
export function StopJob({ job, name }: { job: string; name: string }): JSX.Element {
  return (
    <ConfirmButton
      button="Stop"
      of={name}
      title="Stop this job?"
      confirm="Stop job"
      request={['POST', `jobs/${job}/stop`]}
    >
      <UntrustedText>{name}</UntrustedText> can save a checkpoint, and its output files are downloaded.
    </ConfirmButton>
  )
}

const WORKLOAD_STOPS: Readonly<
  Record<WorkloadRow['kind'], { request: (name: string) => [string, string]; effect: string }>
> = {
  study: {
    request: (name) => ['POST', `studies/${name}/stop`],
    effect: 'stops its running trials. You can resume it later.'
  },
  map: {
    request: (name) => ['POST', `maps/${name}/stop`],
    effect: 'keeps its finished pieces. You can resume it later.'
  },
  pipeline: {
    request: (name) => ['POST', `steps/${name}/stop`],
    effect: 'stops its running steps, and starts no others.'
  },
  service: {
    request: (name) => ['DELETE', `services/${name}`],
    effect: 'stops its replicas, and no longer answers requests.'
  }
}

export function StopWorkload({ kind, name }: Pick<WorkloadRow, 'kind' | 'name'>): JSX.Element {
  const { request, effect } = WORKLOAD_STOPS[kind]
  return (
    <ConfirmButton button="Stop" of={name} title={`Stop this ${kind}?`} request={request(name)}>
      <UntrustedText>{name}</UntrustedText> {effect}
    </ConfirmButton>
  )
}
