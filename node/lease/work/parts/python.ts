/** Installs the Python version that a job requires, if it is not this provider's default. The sandbox waits for it. */
import type { Layers } from '../../environment/layers/layers.ts'
import type { PythonEnvironment } from '../../environment/python.ts'
import type { LeaseContext } from './context.ts'
import { withProgress } from './reports.ts'

/** A managed Python environment other than the provider's default. */
export interface OtherPython {
  environment: PythonEnvironment
  /** Builds per-job environments for this Python version. Undefined if this host builds none. */
  layers: Layers | undefined
}

/** The Pythons of a host, by minor version. */
export interface PythonSource {
  /** Whether this is the provider's default version. */
  isOwn: (minor: string) => boolean
  installed: (minor: string) => OtherPython | undefined
  /** Rejects with an error message for the requester, or with the signal's reason. */
  install: (minor: string, signal: AbortSignal) => Promise<OtherPython>
  /** The installation's progress line. */
  progress: (minor: string) => string
}

export interface LeasePythonOptions extends Pick<LeaseContext, 'signal' | 'timeStep' | 'onPreparing'> {
  effect: Pick<LeaseContext['effect'], 'python'>
  pythons?: PythonSource | undefined
}

/** Resolves once the job's Python is installed, or with undefined if it is the provider's default. */
export async function leasePython(options: LeasePythonOptions): Promise<OtherPython | undefined> {
  const { effect, pythons, signal, timeStep, onPreparing } = options
  const { python: minor } = effect
  if (minor === undefined || pythons === undefined || pythons.isOwn(minor)) return undefined
  const installed = pythons.installed(minor)
  if (installed !== undefined) return installed
  const reportProgress = (): void => onPreparing(pythons.progress(minor))
  reportProgress()
  return await timeStep(
    'python',
    async () => await withProgress(reportProgress, async () => await pythons.install(minor, signal))
  )
}
