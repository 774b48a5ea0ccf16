/**
 * An observer module that measures how long each gossip message takes to first reach each node. Usage in a scenario:
 * `modules: { observer: modules/first-copies.ts }`
 *
 * Unlike `gossip_latency`, this also counts nodes that were offline when the message was published.
 */
import type { Metric } from '../../sim/metrics/metric.ts'
import type { Observer } from '../../sim/scenario/modules.ts'

const METRICS: Record<string, Metric> = {
  own_first_copy: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time until a node has a message, also if it came later.'
  },
  own_reached: {
    kind: 'distribution',
    unit: '1',
    better: 'more',
    what: 'Part of all nodes that got a message within 60 s.'
  }
}
const DELIVERY_WINDOW_MS = 60_000

/** Creates the observer for one run. */
export function observer(): Observer {
  const messages = new Map<string, { atMs: number; nodes: Set<number>; isCounted: boolean }>()
  return {
    metrics: METRICS,
    everyMs: 10_000,
    onMessage(view, { node, publisher, publishedAtMs }) {
      const key = `${publisher} ${publishedAtMs}`
      const tracked = messages.get(key) ?? { atMs: publishedAtMs, nodes: new Set([publisher]), isCounted: false }
      messages.set(key, tracked)
      if (tracked.isCounted || tracked.nodes.has(node)) return
      tracked.nodes.add(node)
      view.sample('own_first_copy', view.nowMs - publishedAtMs)
    },
    observe(view) {
      for (const message of messages.values()) {
        if (message.isCounted || view.nowMs - message.atMs < DELIVERY_WINDOW_MS) continue
        view.sample('own_reached', message.nodes.size / view.nodes)
        message.isCounted = true
      }
    }
  }
}
