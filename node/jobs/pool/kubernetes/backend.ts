/**
 * The Kubernetes backend of a pool. Each slot, which runs at most one provider, is one of the Helm chart's StatefulSets
 * `NAME-SLOT`, with 0 or 1 replicas (charts/swarm/templates/providers.yaml).
 */
import * as z from 'zod'
import type { PoolBackend } from '../backend.ts'
import { kubernetesRequest, KubernetesError } from './api.ts'
import { type Pod, type SlotState, stateOf } from './pod.ts'

const Name = z.string().regex(/^[a-z0-9][a-z0-9-]*$/)

export const KubernetesSchema = z.strictObject({ namespace: Name, name: Name, slots: z.int().min(1).max(255) })
export type KubernetesOptions = z.infer<typeof KubernetesSchema>

/** How long the controller may take to create a pod. Until then, the last event may be about an earlier start. */
const CREATION_MS = 5000

interface Scale {
  metadata: { uid: string }
  spec: { replicas?: number }
}

interface ClusterEvent {
  type: string
  reason: string
  message: string
  lastTimestamp: string | null
}

export function createKubernetesBackend({ namespace, name, slots }: KubernetesOptions): PoolBackend {
  const core = `/api/v1/namespaces/${namespace}`
  const scalePath = (slot: number): string => `/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}-${slot}/scale`
  const missingSince = new Map<number, number>()

  async function lastEvent(uid: string, signal: AbortSignal): Promise<ClusterEvent | undefined> {
    const path = `${core}/events?fieldSelector=involvedObject.uid%3D${uid}`
    const events = await kubernetesRequest<{ items: ClusterEvent[] }>(path, signal).catch(ignoreStatus(403))
    return events?.items.toSorted((a, b) => (a.lastTimestamp ?? '').localeCompare(b.lastTimestamp ?? '')).at(-1)
  }

  async function stateWithoutPod(slot: number, uid: string, signal: AbortSignal): Promise<SlotState> {
    const since = missingSince.get(slot) ?? performance.now()
    missingSince.set(slot, since)
    if (performance.now() - since < CREATION_MS) return { phase: 'pending' }
    const event = await lastEvent(uid, signal)
    if (event?.reason === 'FailedCreate')
      return { phase: 'failed', reason: event.message.replace(/^.*? failed error: /, '') }
    const command = `kubectl -n ${namespace} describe statefulset ${name}-${slot}`
    return { phase: 'pending', reason: `Kubernetes has not created the pod; see \`${command}\`` }
  }

  async function readSlot(slot: number, signal: AbortSignal): Promise<SlotState | undefined> {
    const [scale, pod] = await Promise.all([
      kubernetesRequest<Scale>(scalePath(slot), signal).catch(ignoreStatus(404)),
      kubernetesRequest<Pod>(`${core}/pods/${name}-${slot}-0`, signal).catch(ignoreStatus(404))
    ])
    if (!scale?.spec.replicas) return pod && { phase: 'stopping' }
    if (pod === undefined) return await stateWithoutPod(slot, scale.metadata.uid, signal)
    missingSince.delete(slot)
    const state = stateOf(pod)
    if (state.phase !== 'pending' || state.reason !== undefined) return state
    // Check the events, because a pod's status shows neither a slow image pull nor a failed volume mount.
    const event = await lastEvent(pod.metadata.uid, signal)
    return event?.type === 'Warning' || event?.reason === 'Pulling' ? { ...state, reason: event.message } : state
  }

  return {
    async list(signal) {
      const states = await Promise.all(Array.from({ length: slots }, (_, slot) => readSlot(slot, signal)))
      return states.flatMap((state, slot) => (state === undefined ? [] : [{ slot, ...state }]))
    },
    async start(slot, _poolAddrs, signal) {
      missingSince.delete(slot)
      await kubernetesRequest(scalePath(slot), signal, { spec: { replicas: 1 } })
    },
    async stop(slot, signal) {
      await kubernetesRequest(scalePath(slot), signal, { spec: { replicas: 0 } }).catch(ignoreStatus(404))
    }
  }
}

function ignoreStatus(status: number): (error: unknown) => undefined {
  return (error) => {
    if (error instanceof KubernetesError && error.status === status) return undefined
    throw error
  }
}
