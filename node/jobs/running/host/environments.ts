/** The Python environments that a provider builds for jobs: whether it builds any, and what its bids say about them. */
import { watch } from 'node:fs'
import { join } from 'node:path'
import type { ProviderSettings } from '../../../../protocol/provider-settings.ts'
import { PYTORCH } from '../../../../protocol/fit/indexes.ts'
import type { Clock } from '../../../core/clock.ts'
import type { Config } from '../../../core/config/index.ts'
import { hasOwnIndex } from '../../../lease/environment/packages/indexes.ts'
import type { Layers } from '../../../lease/environment/layers/layers.ts'
import type { PipSettings } from '../../../lease/environment/packages/pip-settings.ts'
import { type Host, buildsUnavailableReason } from './host.ts'

const GIB = 2 ** 30
/** Debounces updates to bids, since one build changes several files. */
const DEBOUNCE_MS = 100

/** The provider's settings that depend on its environments. */
export type EnvironmentSettings = Pick<
  ProviderSettings,
  'builds' | 'hasPrivateIndex' | 'indexes' | 'environments' | 'buildMs' | 'reusable'
>

/** The environments of a provider that builds them. */
export interface Environments {
  layers: Layers
  settings: () => Promise<EnvironmentSettings>
  /** Sets the callback for when an environment is added or removed, even by another node of this user. */
  subscribe: (onChange: () => void) => void
  close: () => Promise<void>
}

/** Opens the environments of this host. Undefined if it builds none. */
export async function openEnvironments(config: Config, host: Host, clock: Clock): Promise<Environments | undefined> {
  const { privileged, environment } = host
  if (privileged === undefined || environment === undefined || buildsUnavailableReason(config, host) !== undefined)
    return undefined
  const [{ Layers: LayersClass, layersFolder }, { cachedSettings }, { readOnlyPaths }] = await Promise.all([
    import('../../../lease/environment/layers/layers.ts'),
    import('../../../lease/environment/packages/pip-settings.ts'),
    import('../../../lease/sandbox/spec.ts')
  ])
  const dir = config.environmentsDir ?? layersFolder(environment)
  const settings = cachedSettings(environment, process.env)
  const indexes = config.packageIndexes.filter((entry) => entry !== PYTORCH)
  let notify = (): void => {}
  const layers = new LayersClass({
    dir,
    maxBytes: config.maxEnvironmentsGib * GIB,
    privileged,
    environment,
    readOnly: readOnlyPaths(environment),
    settings,
    indexes,
    wallMs: () => clock.wallMs(),
    onChange: () => notify()
  })
  await layers.open()
  // Reading pip's settings takes half a second, so startup does not wait for it.
  if (config.packageIndexes.includes(PYTORCH))
    void isMirrored(settings).then((usesMirror) => {
      if (usesMirror) return
      indexes.splice(0, indexes.length, ...config.packageIndexes)
      notify()
    })
  let hasPrivateIndex = false
  // This only saves strangers an attempt: each lease checks for itself, and reports a broken pip.conf.
  void layers.hasPrivateIndex().then(
    (isPrivate) => {
      hasPrivateIndex = isPrivate
      if (isPrivate) notify()
    },
    () => {}
  )
  const watcher = watchFolders([dir, join(dir, 'requirements')], () => notify())
  return {
    layers,
    async settings() {
      const { environments, buildMs } = await layers.summary()
      const reusable = await layers.reusable()
      return {
        builds: true,
        ...(hasPrivateIndex && { hasPrivateIndex }),
        indexes: [...indexes],
        environments,
        reusable,
        ...(buildMs === undefined ? {} : { buildMs })
      }
    },
    subscribe(onChange) {
      let timer: NodeJS.Timeout | undefined
      notify = () => {
        clearTimeout(timer)
        timer = setTimeout(onChange, DEBOUNCE_MS).unref()
      }
    },
    async close() {
      notify = () => {}
      watcher.close()
      await layers.close()
    }
  }
}

/** Whether the owner's pip uses a mirror. If so, jobs may use only the indexes that the owner lists. */
async function isMirrored(settings: () => Promise<PipSettings>): Promise<boolean> {
  return await settings().then(hasOwnIndex, () => true)
}

/**
 * Calls `onChange` when an entry in one of `folders` is created or removed. A folder that cannot be watched, because
 * the host limits watchers, is skipped: other nodes' environments are then noticed only after this node's next build.
 */
function watchFolders(folders: string[], onChange: () => void): { close: () => void } {
  // React only to renames, because a finished environment is renamed into place. Other events, and those of lock files,
  // occur whenever an environment is used.
  const onEvent = (event: string, name: string | null): void => {
    if (event === 'rename' && name?.endsWith('.lock') !== true) onChange()
  }
  const watchers = folders.flatMap((folder) => {
    try {
      return [watch(folder, { persistent: false }, onEvent).on('error', () => {})]
    } catch {
      return []
    }
  })
  return {
    close() {
      for (const watcher of watchers) watcher.close()
    }
  }
}
