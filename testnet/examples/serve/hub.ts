/**
 * A model of Hugging Face for nodes that cannot reach it. This machine fetches it before their network starts, and each node
 * gets it from an address of its own.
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
/** Setting of the nodes, by which they find it. */
export const HUB_ENV = { SWARM_MODEL_HUB: `http://127.0.0.1:${PORT}` }

const inFolder = (name: string): string => join(import.meta.dirname, name)

/** A Python of this machine, and the variables with which it finds its packages. */
export interface Python {
  executable: string
  env: Record<string, string>
}

/** A Python with transformers and the hub's own client. */
export async function pythonWithModels(say?: (line: string) => void, signal?: AbortSignal): Promise<Python> {
  return await pythonWith(inFolder('requirements-compare.txt'), say, signal)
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
  // What Ray's own environment has is not installed again.
  const sites = [packages || [], environment.path]
    .flat()
    .flatMap((path) => globSync(join(path, 'lib', 'python*', 'site-packages')))
  return {
    executable: environment.python,
    env: { PYTHONPATH: sites.join(delimiter), TQDM_DISABLE: '1' }
  }
}

/** Puts the files of a model into a folder. @throws Error if the hub does not have it, or does not answer */
export async function fetchModel(model: string, folder: string): Promise<void> {
  const { executable, env } = await pythonWithModels()
  await promisify(execFile)(executable, [inFolder('from_hub.py'), model, folder], { env: { ...process.env, ...env } })
}

/** Starts a hub with this model for each node. They end with this process, or when they are killed. */
export async function startHubs(nodes: readonly NodePlan[], model: string, folder: string): Promise<ChildProcess[]> {
  const { executable } = await pythonWithModels()
  return await Promise.all(
    nodes.map(async ({ namespace }) => {
      const command = [executable, inFolder('mirror.py'), String(PORT), model, folder]
      const [file = '', ...args] = inNamespace(namespace, command)
      const hub = spawn(file, args, { stdio: ['pipe', 'pipe', 'inherit'] })
      await once(hub.stdout, 'data')
      hub.stdout.destroy()
      hub.unref()
      return hub
    })
  )
}
