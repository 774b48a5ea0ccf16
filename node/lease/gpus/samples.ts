/** GPU metrics of this machine, as used by owner detection, leases and `swarm status`. */

export interface GpuProcess {
  pid: number
  /** As the driver reports it: usually a path, sometimes with arguments. */
  name: string
  /** 0 if the driver does not report it. */
  memoryMib: number
  kind: 'compute' | 'graphics' | 'both'
}

/** The metrics of one GPU or MIG slice. Values that the driver does not report are absent. */
export interface GpuSample {
  uuid: string
  /** Wall clock. */
  atMs: number
  utilisationPct?: number
  /** The utilization of the video encoder or decoder, whichever is higher. */
  videoPct?: number
  memoryUsedMib?: number
  memoryTotalMib?: number
  temperatureC?: number
  powerW?: number
  powerLimitW?: number
  /** All processes on the GPU, whether or not they belong to jobs. Absent while unknown. */
  processes?: GpuProcess[]
}

export interface GpuSamples {
  /** Returns undefined if there is no recent sample for the GPU. */
  latest(uuid: string): GpuSample | undefined
  /** Calls `onSamples` with all GPUs after each update. Returns a function that unsubscribes. */
  subscribe(onSamples: (samples: readonly GpuSample[]) => void): () => void
}
