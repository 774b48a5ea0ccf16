/** Stands for a node in tests of sandbox levels: runs the verbs that its parent sends, see `_provider.ts`. */
import type { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { createPrivileged } from '../privileged.ts'
import type { ProcessOptions } from '../process/host.ts'
import { createProcessSandboxes } from '../process/process.ts'
import { createUserNamespaceSandboxes } from '../userns/userns.ts'
import type { SandboxProcess } from '../verbs.ts'

const CREATE = { full: createPrivileged, userns: createUserNamespaceSandboxes, process: createProcessSandboxes }

const options = JSON.parse(process.argv[2] ?? '') as ProcessOptions & { sandbox: keyof typeof CREATE }
const verbs = CREATE[options.sandbox](options) as unknown as Record<string, (...args: unknown[]) => unknown>

async function call(verb: string, args: unknown[]): Promise<unknown> {
  const value = await verbs[verb]?.(...args)
  const program = value as SandboxProcess
  if (verb === 'createSandbox') return program.pid
  if (verb !== 'exec' && verb !== 'build') return value
  program.stdin.end('input\n')
  return { output: await text(program.stdout as Readable), ...(await program.exited) }
}

process.on('disconnect', () => process.exit())
process.on('message', ([verb, args]: [string, unknown[]]) => {
  call(verb, args).then(
    (value) => process.send?.({ value }),
    (error: unknown) => process.send?.({ error: String(error) })
  )
})
