/** Assembles the parts that host other peers' jobs, as far as this machine supports them. */
import { gpuLevels, updateGpuGauges } from '../host/gpu-metrics.ts'
import { Hosting, type HostingOptions } from '../host/hosting.ts'
import { hostWork } from '../host/work.ts'
import type { Connection } from './connection.ts'
import type { Exchange } from './exchange.ts'
import type { Foundation, InterpreterLink } from './foundation.ts'
import type { Records } from './records.ts'
import { leasedUnits } from '../views.ts'
import type { NodeOverrides } from './overrides.ts'

export async function openHosting(
  parts: Foundation & Connection & Records & Exchange & { version: string },
  link: InterpreterLink,
  makeWork: NodeOverrides['work'] = hostWork,
  cleanup: AsyncDisposableStack
): Promise<Hosting> {
  const { config, version, self, clock, events, metrics, machineUsage, p2p, probe } = parts
  const { blobs, models, images: registries, packages, bulk, client, storages, saved, natTraversal } = parts
  const { uploadCache, hostPolicy } = parts
  const context = {
    self,
    uploadCache,
    hostPolicy,
    config,
    clock,
    blobs,
    models,
    bulk,
    client,
    storages,
    saved,
    natTraversal,
    ...link
  }
  const options: HostingOptions = {
    config,
    version,
    clock,
    bulk,
    self,
    events,
    stateOf: link.stateOf,
    leased: () => leasedUnits(link.stateOf()),
    makeWork(host, { layers, pythons, gpus, imageLayers, volumes, onLeaseCount }) {
      gpus?.samples.subscribe((samples) => {
        updateGpuGauges(metrics.gpus, samples)
        machineUsage.addGpus(gpuLevels(host.resources, samples))
      })
      return makeWork({
        ...context,
        host,
        traffic: parts.traffic,
        publicAddresses: () => p2p.publicAddresses(),
        ...(onLeaseCount && { onLeaseCount }),
        ...(layers && { layers }),
        ...(volumes && { volumes }),
        ...(pythons && { pythons }),
        ...(imageLayers && { images: { registries, packages, layers: imageLayers } }),
        ...(gpus && { gpuSamples: gpus.samples, gpuFaults: gpus.faults })
      })
    },
    probe: async (previous) => await probe({ ...config, offer: true }, previous)
  }
  const hosting = await Hosting.open(options, parts.host)
  cleanup.defer(async () => await hosting.close())
  parts.local.volumes = async (from, remove) =>
    await (remove === undefined ? hosting.volumes.list(from) : hosting.volumes.remove(from, remove))
  return hosting
}
