/** Registers GossipSub's own metrics (`gossipsub_*`) in a node's registry. */
import type { MetricsRegister } from '@chainsafe/libp2p-gossipsub/metrics'
import { Gauge, Histogram, type Registry } from 'prom-client'

type Labels = Record<string, string | number>
type Config = { name: string; help: string; labelNames?: string[]; buckets?: number[] }

/** Names of labels that contain a topic. */
const TOPIC_LABELS = ['topic', 'topicStr']
/** Label for topics that this node never subscribed to. */
export const OTHER_TOPIC = 'other'

/**
 * Adapts a Prometheus registry for GossipSub. Peers can invent topics, so to bound label cardinality, topics that this
 * node never subscribed to share the label `other`. Non-additive metrics are dropped for them.
 * @param isOurs whether this node is subscribed to a topic now
 */
export function gossipMetrics(registry: Registry, isOurs: (topic: string) => boolean): MetricsRegister {
  const registers = [registry]
  const ours = new Set<string>()
  const isOther = (topic: string): boolean => {
    if (!ours.has(topic) && isOurs(topic)) ours.add(topic)
    return !ours.has(topic)
  }
  const topicLabel = (labels: Labels): string | undefined =>
    TOPIC_LABELS.find((name) => name in labels && isOther(String(labels[name])))
  const bounded = (labels: Labels): Labels => {
    const name = topicLabel(labels)
    return name === undefined ? labels : { ...labels, [name]: OTHER_TOPIC }
  }

  const gauge = (config: Config) => {
    const collects: Array<(made: unknown) => void> = []
    const inner = new Gauge({ ...config, registers, collect: () => collects.forEach((collect) => collect(made)) })
    const made = {
      inc: (of?: Labels | number, value?: number) =>
        typeof of === 'object' ? inner.inc(bounded(of), value) : inner.inc(of),
      set: (of: Labels | number, value = 0) => {
        if (typeof of === 'number') inner.set(of)
        else if (topicLabel(of) === undefined) inner.set(of, value)
      },
      addCollect: (collect: (made: unknown) => void) => void collects.push(collect)
    }
    return made
  }
  const histogram = (config: Config) => {
    const inner = new Histogram({ ...config, registers })
    return {
      startTimer: () => inner.startTimer(),
      observe: (of: Labels | number, value = 0) =>
        typeof of === 'object' ? inner.observe(bounded(of), value) : inner.observe(of),
      reset: () => inner.reset()
    }
  }
  const avgMinMax = (config: Config) => {
    const of = (how: string) => gauge({ ...config, name: `${config.name}_${how}` })
    const avg = of('avg')
    const min = of('min')
    const max = of('max')
    const set = (labels: Labels | undefined, values: number[]): void => {
      if (values.length === 0) return
      const put = (to: typeof avg, value: number): void => to.set(labels ?? value, value)
      put(avg, values.reduce((sum, value) => sum + value, 0) / values.length)
      put(min, Math.min(...values))
      put(max, Math.max(...values))
    }
    return {
      set: (of: Labels | number[], values: number[] = []) => (Array.isArray(of) ? set(undefined, of) : set(of, values))
    }
  }
  return { gauge, histogram, avgMinMax } as unknown as MetricsRegister
}
