/**
 * A job can bind torch to PyTorch's CPU index without requiring that index. Providers that can use it save gigabytes of
 * CUDA libraries. The others take the same version from their own index.
 */
import { allowedIndex, CPU_INDEX, type IndexNeeds, indexesOf } from '../../../../protocol/fit/indexes.ts'
import { indexId, optionalRequirementsIn } from '../packages/optional-requirements.ts'
import type { PipHost } from '../packages/pip.ts'
import { parseRequirements } from '../packages/requirements.ts'
import { webOptions } from '../pip-web.ts'
import { Upstream } from './upstream.ts'

const PROBE_TIMEOUT_MS = 10_000

/** Adds the CPU index to a job's indexes if its requirements prefer it, the owner allows it, and it serves the wheels. */
export async function withCpuIndex(
  host: Pick<PipHost, 'settings'> & { indexes?: readonly string[] },
  needs: IndexNeeds,
  text: string,
  stop: AbortSignal
): Promise<IndexNeeds> {
  const url = allowedIndex(host.indexes ?? [], CPU_INDEX)
  if (url === undefined || indexesOf(needs).length > 0) return needs
  if (optionalRequirementsIn(text)?.explicit?.includes(indexId(CPU_INDEX)) !== true) return needs
  const pins = parseRequirements(text).filter(({ name }) => /^torch(vision|audio)?$/.test(name))
  const index = new Upstream(url.replace(/\/*$/, '/'), 'index', webOptions((await host.settings()).env))
  const signal = AbortSignal.any([stop, AbortSignal.timeout(PROBE_TIMEOUT_MS)])
  const suffix = process.arch === 'arm64' ? '_aarch64.whl' : '_x86_64.whl'
  try {
    for (const { name, version } of pins) {
      const files = await index.list(name, signal)
      const wheel = files.find(({ filename }) => filename.includes(`-${version}+cpu-`) && filename.endsWith(suffix))
      if (wheel === undefined) return needs
      // The files can be on another host, which a firewall may block.
      const { status } = await index.get(new URL(wheel.url), { method: 'HEAD', signal })
      if (status >= 300) return needs
    }
    return { extraIndexes: [CPU_INDEX] }
  } catch {
    stop.throwIfAborted()
    return needs
  } finally {
    index.close()
  }
}
