import test, { type ExecutionContext } from 'ava'
import { LayerIndex } from '../../../environment/layers/layer-index.ts'
import { SetupResults } from '../../../environment/layers/setup-results.ts'
import { projectFolder } from '../../../environment/project/_project.ts'
import { BuildCache, type BuildCacheOptions } from './build-cache.ts'

/** The host's system is a fake, because any installation on this machine changes the real one's version. */
async function newHost(t: ExecutionContext) {
  const host = { system: 'first' }
  const dir = projectFolder(t, {})
  await new LayerIndex(dir, '').open()
  const setups = new SetupResults({ dir, maxBytes: 10_000 })
  const cacheOf = (project: string, script: string): BuildCache => {
    const options = {
      self: 'provider',
      requester: 'ann',
      root: '',
      info: () => ({ requirements: { sha256: `${project} ${script}` } }),
      effect: { units: [] },
      signal: new AbortController().signal,
      emit: (_: string, fields: object) => t.fail(JSON.stringify(fields)),
      layers: { setups, indexAccess: () => ({ settings: async () => ({ env: {} }) }) },
      program: { fetchEnv: async () => ({}), fields: async () => ({}) }
    } as unknown as BuildCacheOptions
    const cache = new BuildCache(options, async () => host.system)
    cache.shareWheels(project)
    return cache
  }
  return { host, cacheOf }
}

test("a project's scripts share a resolution, unless it has changed what they declare", async (t) => {
  const { cacheOf } = await newHost(t)
  for (const changes of [[], ['numpy']]) {
    const project = `with ${changes.length} changes`
    const resolution = { lock: project, changes }
    await cacheOf(project, 'train').keepResolution(resolution)
    t.deepEqual(await cacheOf(project, 'train').resolution(), resolution)
    t.deepEqual(await cacheOf(project, 'evaluate').resolution(), changes.length === 0 ? resolution : undefined)
  }
})

test('what a job made while its host was upgraded is not reused afterwards', async (t) => {
  const { host, cacheOf } = await newHost(t)
  const cache = cacheOf('project', 'train')
  t.is(await cache.resolution(), undefined)
  host.system = 'upgraded'
  await cache.keepResolution({ lock: 'lock', changes: [] })
  t.is(await cacheOf('project', 'train').resolution(), undefined)
})
