/** Maps a pod's status to the state of its pool slot. */
import type { ClusterSlot } from '../../../../protocol/pool/types.ts'

interface Cause {
  reason?: string
  message?: string
}

interface ContainerState {
  running?: object
  waiting?: Cause
  terminated?: Cause & { exitCode: number }
}

export interface Pod {
  metadata: { uid: string; deletionTimestamp?: string }
  status: Cause & {
    phase: string
    conditions?: Array<Cause & { type: string; status: string }>
    containerStatuses?: Array<{ name: string; state: ContainerState; lastState: ContainerState }>
  }
}

export type SlotState = Omit<ClusterSlot, 'slot'>

/** The name of the provider's container. Admission webhooks may add other containers to the pod. */
const CONTAINER = 'swarm'
const STARTING = ['ContainerCreating', 'PodInitializing']

export function stateOf({ metadata, status }: Pod): SlotState {
  if (metadata.deletionTimestamp !== undefined) return { phase: 'stopping' }
  if (status.phase === 'Failed') return { phase: 'failed', reason: formatCause(status) }
  const unscheduled = status.conditions?.find((each) => each.type === 'PodScheduled' && each.status === 'False')
  if (unscheduled !== undefined) return { phase: 'pending', reason: formatCause(unscheduled) }
  const { state = {}, lastState = {} } = status.containerStatuses?.find(({ name }) => name === CONTAINER) ?? {}
  if (state.running !== undefined) return { phase: 'running' }
  const ended = state.terminated ?? lastState.terminated
  if (ended !== undefined) {
    const detail = ended.reason === 'OOMKilled' ? 'it ran out of memory' : lastErrorLine(ended.message ?? '')
    return {
      phase: 'failed',
      reason: formatCause({ reason: `the pod exited with ${ended.exitCode}`, message: detail })
    }
  }
  const { waiting } = state
  if (waiting?.reason === undefined || STARTING.includes(waiting.reason)) return { phase: 'pending' }
  return { phase: 'failed', reason: formatCause(waiting) }
}

function formatCause({ reason = 'the pod failed', message = '' }: Cause): string {
  return message === '' ? reason : `${reason}: ${message}`
}

/**
 * Finds the error line in a crashed container's message. The message is the end of its log, where a hint or a stack
 * trace may follow the error.
 */
function lastErrorLine(log: string): string {
  const lines = log.trim().split('\n')
  return lines.findLast((line) => /^\w*error\b/i.test(line)) ?? lines.at(-1) ?? ''
}
