/** How the GPUs of this machine are doing, for all who want to know: the owner's watch, leases, `swarm status`. */

export interface GpuProcess {
  pid: number
  /** As the driver tells it: usually a path, sometimes with arguments. */
  name: string
  /** 0 if the driver does not tell. */
  memoryMib: number
  kind: 'compute' | 'graphics' | 'both'
}

/** What is known of one GPU or MIG slice. A value that the driver does not tell is absent. */
export interface GpuSample {
  uuid: string
  /** Wall clock. */
  atMs: number
  utilisationPct?: number
  memoryUsedMib?: number
  memoryTotalMib?: number
  temperatureC?: number
  powerW?: number
  powerLimitW?: number
  /** All programs on the GPU, of jobs and of others. Absent as long as they are not known. */
  processes?: GpuProcess[]
}

export interface GpuSamples {
  /** Undefined if the GPU has not been heard of lately. */
  latest(uuid: string): GpuSample | undefined
  /** Calls `onSamples` with all GPUs after each update. Returns a function that unsubscribes. */
  subscribe(onSamples: (samples: readonly GpuSample[]) => void): () => void
}
