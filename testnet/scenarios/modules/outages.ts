/**
 * An observer module that measures how long nodes stay offline, and the fraction of nodes that are offline. Usage in a
 * scenario: `modules: { observer: modules/outages.ts }`
 */
import type { Metric } from '../../sim/metrics/metric.ts'
import type { Observer } from '../../sim/scenario/modules.ts'

const METRICS: Record<string, Metric> = {
  own_absence: { kind: 'distribution', unit: 'ms', better: 'less', what: 'Time from going offline to returning.' },
  own_away: { kind: 'series', unit: '1', what: 'Part of all nodes that are offline.' }
}

/** Creates the observer for one run. */
export function observer(): Observer {
  const offlineSince = new Map<number, number>()
  return {
    metrics: METRICS,
    everyMs: 60_000,
    observe(view) {
      let offlineCount = 0
      for (let node = 0; node < view.nodes; node++) if (!view.isOnline(node)) offlineCount++
      view.series('own_away', offlineCount / view.nodes)
    },
    onChange(view, node, change) {
      if (change !== 'up' && change !== 'resume')
        return void offlineSince.set(node, offlineSince.get(node) ?? view.nowMs)
      const leftAtMs = offlineSince.get(node)
      offlineSince.delete(node)
      if (leftAtMs !== undefined) view.sample('own_absence', view.nowMs - leftAtMs)
    }
  }
}
