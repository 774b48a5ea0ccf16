/** Third-party LLM request routers from PyPI, used as baselines. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'

const run = promisify(execFile)
const INSTALL_TIMEOUT_MS = 120_000

export interface Router {
  name: string
  /** Builds the command line that forwards requests from a port to an engine. */
  command: (port: number, engine: string) => string[]
}

/** The flags that both routers accept. Each serves its metrics on a separate port. */
function flags(port: number, engine: string): string[] {
  const metrics = ['--prometheus-host', '127.0.0.1', '--prometheus-port', String(port + 100)]
  return ['--host', '127.0.0.1', '--port', String(port), '--worker-urls', engine, '--log-level', 'error', ...metrics]
}

/**
 * Installs the routers into a new venv in `folder`. Any that fail to install are skipped and passed to `report` with
 * the reason.
 */
export async function installRouters(folder: string, report: (line: string) => void): Promise<Router[]> {
  const bin = join(folder, 'routers', 'bin')
  await run('python3', ['-m', 'venv', join(folder, 'routers')])
  const installed: Router[] = []
  for (const [name, ...subcommand] of [['sglang-router', 'launch'], ['vllm-router']] as const) {
    try {
      await run(join(bin, 'pip'), ['install', '--quiet', '--only-binary', ':all:', name], {
        timeout: INSTALL_TIMEOUT_MS
      })
      installed.push({ name, command: (port, engine) => [join(bin, name), ...subcommand, ...flags(port, engine)] })
    } catch (error) {
      const [reason = ''] = (error as Error & { stderr?: string }).stderr?.match(/ERROR: .*/) ?? [
        (error as Error).message
      ]
      report(`skipping ${name}, which could not be installed: ${reason}`)
    }
  }
  return installed
}
