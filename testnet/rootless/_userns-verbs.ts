/** For tests: the verbs of the user-namespace sandbox in a process of a machine's user, called by lines of JSON. */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { ExecutionContext } from 'ava'
import type { PrivilegedAt } from '../../node/machine/privileged/abilities.ts'
import { createUserNamespaceSandboxes } from '../../node/machine/privileged/userns/userns.ts'
import type { SandboxProcess } from '../../node/machine/privileged/verbs.ts'
import type { TestMachine } from './machine.ts'

type Verbs = Omit<PrivilegedAt<'userns'>, 'level'>
type Value<Verb extends keyof Verbs> = Awaited<ReturnType<Verbs[Verb]>>
/** `exec` and `build` wait for the program. */
type Ended = Awaited<SandboxProcess['exited']> & { output: string }

/** @param before a command that changes the conditions and then runs its arguments */
export function verbsOn(t: ExecutionContext, machine: TestMachine, before: string[] = []) {
  const code = join(machine.place.project, '../../code')
  const program = [`${code}/node_modules/.bin/node`, `${code}/testnet/rootless/_userns-verbs.ts`]
  const [file = '', ...args] = machine.command([...before, ...program])
  const child = spawn(file, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  t.teardown(() => child.kill('SIGKILL'))
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  async function call<Verb extends keyof Verbs>(verb: Verb, ...rest: Parameters<Verbs[Verb]>) {
    child.stdin.write(`${JSON.stringify([verb, ...rest])}\n`)
    const { value, error } = JSON.parse(String((await answers.next()).value)) as { value: unknown; error?: string }
    if (error !== undefined) throw new Error(error)
    return value as Verb extends 'exec' | 'build' ? Ended : Value<Verb>
  }
  return { call, child }
}

async function answer(privileged: Verbs, line: string): Promise<unknown> {
  const [verb, ...args] = JSON.parse(line) as [keyof Verbs, ...unknown[]]
  const value = await (privileged[verb] as (...all: unknown[]) => Promise<unknown>)(...args)
  if (verb === 'createSandbox') return undefined
  if (verb !== 'exec' && verb !== 'build') return value
  const { stdout, exited } = value as SandboxProcess
  return { output: stdout && (await text(stdout)), ...(await exited) }
}

if (import.meta.main) {
  const privileged = createUserNamespaceSandboxes({ owner: 'test', stateDir: join(process.cwd(), 'state') })
  for await (const line of createInterface({ input: process.stdin })) {
    const result = await answer(privileged, line).then(
      (value) => ({ value }),
      ({ message }: Error) => ({ error: message })
    )
    process.stdout.write(`${JSON.stringify(result)}\n`)
  }
  process.exit()
}
