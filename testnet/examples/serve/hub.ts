/**
 * Mirrors a Hugging Face model for nodes without internet access. This machine downloads it before their network
 * starts, and each node gets it from its own local mirror.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import type { NodePlan } from '../../local/plan.ts'
import { inNamespace } from '../../local/process.ts'
import { buildEnvironment } from '../runner/environment.ts'

const PORT = 8097
/** The environment that points a node at its mirror. */
export const HUB_ENV = { SWARM_MODEL_HUB: `http://127.0.0.1:${PORT}` }

const siblingPath = (name: string): string => join(import.meta.dirname, name)

/** A local Python executable, and the environment variables that it needs to find its packages. */
export interface Python {
  executable: string
  env: Record<string, string>
}

/** A Python with transformers and the Hugging Face client. */
export async function pythonWithModels(say?: (line: string) => void, signal?: AbortSignal): Promise<Python> {
  return await pythonWith(siblingPath('requirements-compare.txt'), say, signal)
}

/** A Python with the packages of a requirements file. */
export async function pythonWith(
  requirements: string,
  say?: (line: string) => void,
  signal?: AbortSignal
): Promise<Python> {
  const packages = await buildEnvironment(requirements, say, signal, true)
  const environment = await findEnvironment()
  if (environment === undefined) throw new Error('Ray is not installed: run `npm run setup`')
  // Add Ray's own environment too, since the packages that it has are not installed a second time.
  const sitePackages = [packages || [], environment.path]
    .flat()
    .flatMap((path) => globSync(join(path, 'lib', 'python*', 'site-packages')))
  return {
    executable: environment.python,
    env: { PYTHONPATH: sitePackages.join(delimiter), TQDM_DISABLE: '1' }
  }
}

/**
 * Downloads a model's files into a folder.
 * @throws Error if Hugging Face does not have the model or does not respond
 */
export async function fetchModel(model: string, folder: string): Promise<void> {
  const { executable, env } = await pythonWithModels()
  await promisify(execFile)(executable, [siblingPath('from_hub.py'), model, folder], {
    // The hub's client overflows on a timeout of weeks, which some package caches ask for.
    env: { ...process.env, ...env, HF_HUB_ETAG_TIMEOUT: '1200' }
  })
}

/** Starts a mirror of this model for each node. The mirrors run until they are killed or this process exits. */
export async function startHubs(nodes: readonly NodePlan[], model: string, folder: string): Promise<ChildProcess[]> {
  const { executable } = await pythonWithModels()
  return await Promise.all(
    nodes.map(async ({ namespace }) => {
      const command = [executable, siblingPath('mirror.py'), String(PORT), model, folder]
      const [file = '', ...args] = inNamespace(namespace, command)
      const hub = spawn(file, args, { stdio: ['pipe', 'pipe', 'inherit'] })
      await once(hub.stdout, 'data')
      hub.stdout.destroy()
      hub.unref()
      return hub
    })
  )
}
