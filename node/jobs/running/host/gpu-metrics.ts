/** Feeds GPU samples into the node's metrics and its utilization history. */
import type { GpuSample } from '../../../lease/gpus/samples.ts'
import type { GpuMetricName, Metrics } from '../../../core/events/metrics.ts'
import type { GpuUsageSample } from '../../../core/usage/machine.ts'
import { type UsageSample, USAGE_METRICS } from '../../../core/usage/view.ts'
import type { Resources } from '../../../machine/gpu/resources.ts'

const MIB = 2 ** 20

/** Sets the Prometheus gauges from the latest samples. A GPU without a sample is dropped from the metrics. */
export function updateGpuGauges(gauges: Metrics['gpus'], samples: readonly GpuSample[]): void {
  for (const gauge of Object.values(gauges)) gauge.reset()
  for (const { uuid, utilisationPct, memoryUsedMib, memoryTotalMib, temperatureC, powerW } of samples) {
    const set = (level: GpuMetricName, value: number | undefined, scale = 1): void => {
      if (value !== undefined) gauges[level].set({ gpu: uuid }, value * scale)
    }
    set('utilisation', utilisationPct, 0.01)
    set('memoryBytes', memoryUsedMib, MIB)
    set('memoryTotalBytes', memoryTotalMib, MIB)
    set('celsius', temperatureC)
    set('watts', powerW)
  }
}

/** The samples of the GPUs that this machine can offer, labeled with their unit IDs. */
export function gpuLevels(resources: Resources | undefined, samples: readonly GpuSample[]): GpuUsageSample[] {
  const { units = [], devices } = resources ?? {}
  return units.flatMap(({ unit, model }) => {
    const uuid = devices?.get(unit)?.uuid
    const sample = uuid === undefined ? undefined : samples.find((each) => each.uuid === uuid)
    if (sample === undefined) return []
    const values = { ...sample, memoryMib: sample.memoryUsedMib }
    const levels: UsageSample = Object.fromEntries(
      USAGE_METRICS.flatMap((name) => (values[name] === undefined ? [] : [[name, values[name]]]))
    )
    return [{ unit, model, levels, memoryTotalMib: sample.memoryTotalMib }]
  })
}
