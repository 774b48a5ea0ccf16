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
 * @param isSubscribed whether this node is subscribed to a topic now
 */
export function gossipMetrics(registry: Registry, isSubscribed: (topic: string) => boolean): MetricsRegister {
  const registers = [registry]
  const knownTopics = new Set<string>()
  const isOther = (topic: string): boolean => {
    if (!knownTopics.has(topic) && isSubscribed(topic)) knownTopics.add(topic)
    return !knownTopics.has(topic)
  }
  const topicLabel = (labels: Labels): string | undefined =>
    TOPIC_LABELS.find((name) => name in labels && isOther(String(labels[name])))
  const bounded = (labels: Labels): Labels => {
    const name = topicLabel(labels)
    return name === undefined ? labels : { ...labels, [name]: OTHER_TOPIC }
  }

  const gauge = (config: Config) => {
    const collectors: Array<(adapter: unknown) => void> = []
    const inner = new Gauge({ ...config, registers, collect: () => collectors.forEach((collect) => collect(adapter)) })
    const adapter = {
      inc: (labelsOrValue?: Labels | number, value?: number) =>
        typeof labelsOrValue === 'object' ? inner.inc(bounded(labelsOrValue), value) : inner.inc(labelsOrValue),
      set: (labelsOrValue: Labels | number, value = 0) => {
        if (typeof labelsOrValue === 'number') inner.set(labelsOrValue)
        else if (topicLabel(labelsOrValue) === undefined) inner.set(labelsOrValue, value)
      },
      addCollect: (collect: (adapter: unknown) => void) => void collectors.push(collect)
    }
    return adapter
  }
  const histogram = (config: Config) => {
    const inner = new Histogram({ ...config, registers })
    return {
      startTimer: () => inner.startTimer(),
      observe: (labelsOrValue: Labels | number, value = 0) =>
        typeof labelsOrValue === 'object' ? inner.observe(bounded(labelsOrValue), value) : inner.observe(labelsOrValue),
      reset: () => inner.reset()
    }
  }
  const avgMinMax = (config: Config) => {
    const of = (suffix: string) => gauge({ ...config, name: `${config.name}_${suffix}` })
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
