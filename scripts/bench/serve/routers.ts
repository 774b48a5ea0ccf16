/** Routers of other projects, from the Python package index, for comparison. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'

const run = promisify(execFile)
const INSTALL_MS = 120_000

export interface Router {
  name: string
  /** The command line that passes requests on from a port to an engine. */
  command: (port: number, engine: string) => string[]
}

/** What both understand. Their metrics have a port of their own. */
function flags(port: number, engine: string): string[] {
  const metrics = ['--prometheus-host', '127.0.0.1', '--prometheus-port', String(port + 100)]
  return ['--host', '127.0.0.1', '--port', String(port), '--worker-urls', engine, '--log-level', 'error', ...metrics]
}

/** Installs the routers into a new environment in this folder. `report` hears which cannot be had, and why. */
export async function installRouters(folder: string, report: (line: string) => void): Promise<Router[]> {
  const bin = join(folder, 'routers', 'bin')
  await run('python3', ['-m', 'venv', join(folder, 'routers')])
  const found: Router[] = []
  for (const [name, ...first] of [['sglang-router', 'launch'], ['vllm-router']] as const) {
    try {
      await run(join(bin, 'pip'), ['install', '--quiet', '--only-binary', ':all:', name], { timeout: INSTALL_MS })
      found.push({ name, command: (port, engine) => [join(bin, name), ...first, ...flags(port, engine)] })
    } catch (error) {
      const [why = ''] = (error as Error & { stderr?: string }).stderr?.match(/ERROR: .*/) ?? [(error as Error).message]
      report(`skipping ${name}, which could not be installed: ${why}`)
    }
  }
  return found
}
