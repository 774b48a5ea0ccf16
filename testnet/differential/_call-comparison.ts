/** `@swarm.job` on generated functions and values equals the local call, with a double in place of the node. */
import type { ExecutionContext } from 'ava'
import { execa } from 'execa'
import { callNode } from '../../node/python/_call-node.ts'
import { generateProject } from './_call-project.ts'
import { seeds } from './_seeds.ts'

/** @param pythons the executables of the client and of the job */
export async function compareCalls(t: ExecutionContext, pythons: [string, string]): Promise<void> {
  const tries = await Promise.all(
    pythons.map(async (each) => await execa(each, ['-c', 'import numpy'], { reject: false }))
  )
  const hasNumpy = tries.every(({ failed }) => !failed)
  const node = await callNode(t, pythons)
  // The last two have reference cycles through a class with an abstract base, and through a dataclass and its subclass.
  for (const seed of seeds(t, [1, 2, 3, 471032768, 795165193])) {
    node.write(generateProject(seed, { calls: 3, hasMap: false, hasNumpy }))
    const local = await node.python(['main.py', 'local'])
    t.is(local.exitCode, 0, local.stderr)
    const remote = await node.python(['main.py', 'swarm'])
    t.is(remote.exitCode, 0, remote.stderr)
    t.deepEqual(remote.stdout.split('\n'), local.stdout.split('\n'), remote.stderr)
    t.notRegex(remote.stderr, /a different value|cannot be sent/)
  }
}
