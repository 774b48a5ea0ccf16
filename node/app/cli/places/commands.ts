/** The commands that name work, which may be this machine's or that of the user's deputy. */
import type { Invocation } from '../../command/command.ts'
import type { WorkKind } from '../../remote/locate.ts'

export type NamingInvocation = Invocation<{ resume?: string; all?: true; undo?: true; noDeputy?: true; quiet?: true }>

export interface Naming {
  /** Such as `job show`. */
  command: string
  kinds: readonly WorkKind[]
  names: string[]
  /** Set if the command works only for this machine's jobs. */
  isLocalOnly?: true
}

/** These commands know the names of workloads, if only to say which command to use. */
const JOB_OR_WORKLOAD = /^(?:logs|job (?:show|logs|wait|result|apply|again))$/
const JOB = /^(?:exec|job (?:extend|replace|exec|debug))$/
const STOP = /^(?:cancel|job stop)$/
const LOCAL_ONLY = /^(?:ssh|job (?:forward|dashboard|pipe))$/
const WORKLOAD = /^(map|tune|pipeline) (?:show|watch|stop|resume|remove)$/
const WORKLOAD_KINDS = { map: 'map', tune: 'study', pipeline: 'pipeline' } as const
const ALL_KINDS = ['job', 'service', 'map', 'study', 'pipeline'] as const

/** Undefined if the command names no work. */
export function namingOf(command: string, { args, flags }: NamingInvocation): Naming | undefined {
  const names = args.slice(0, 1)
  if (JOB_OR_WORKLOAD.test(command)) return { command, kinds: ALL_KINDS, names }
  if (JOB.test(command)) return { command, kinds: ['job'], names }
  if (STOP.test(command) && (args.length > 0 || flags.all === true)) return { command, kinds: ALL_KINDS, names: args }
  if (command === 'finetune' && flags.resume !== undefined) return { command, kinds: ['job'], names: [flags.resume] }
  if (LOCAL_ONLY.test(command)) return { command, kinds: ['job'], names, isLocalOnly: true }
  if (command === 'job copy')
    return {
      command,
      kinds: ['job'],
      names: args.flatMap((path) => /^[^/:]+(?=:)/.exec(path) ?? []),
      isLocalOnly: true
    }
  const parent = WORKLOAD.exec(command)?.[1] as keyof typeof WORKLOAD_KINDS | undefined
  return parent && { command, kinds: [WORKLOAD_KINDS[parent]], names }
}
