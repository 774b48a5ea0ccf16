/** Says why a job waits, for people: everybody who could run it is busy. */

export interface WaitingForBusy {
  /** Providers that fit and are busy, and how many of them call this node once they are free. */
  busy: number
  calls: number
}

/** `all 7 providers are busy; you are called when one is free` */
export function busyText({ busy, calls }: WaitingForBusy): string {
  const [who, it] =
    busy === 1 ? ['the only provider that fits is busy', 'it is'] : [`all ${busy} providers are busy`, 'one is']
  return `${who}; ${calls > 0 ? 'the job is queued and starts' : 'this node keeps retrying and starts the job'} when ${it} free`
}
