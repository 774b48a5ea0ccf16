/** Keeps a map from mixing results of two versions of a data set or requirements file. */
import { WorkloadError } from '../../base/errors.ts'
import type { ProgramJob } from '../../base/program-job.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { changeSince, type Contents, type IdentityNode } from '../../base/reruns/identity.ts'

interface Begun {
  job: ProgramJob
  /** As they were when the map began. 0.3.0 did not record them. */
  contents?: Contents | undefined
}

/** @throws EntryError INPUT; DataError, LayerError */
export async function checkUnchanged(node: IdentityNode, { job, contents }: Begun): Promise<void> {
  const change = contents && (await changeSince(contents, node, job))
  if (change === undefined) return
  const next = 'run the same command again to redo all pieces'
  throw new WorkloadError('map', 'INPUT', `${change} has changed since the map started: ${next}`)
}

/** The node for the workers of a map. Each job reads the data sets anew, so it is refused once they have changed. */
export function withUnchangedContents<Node extends IdentityNode & Pick<SwarmNode, 'submit'>>(
  node: Node,
  setup: Begun
): Node {
  const submit: SwarmNode['submit'] = async (...args) => {
    await checkUnchanged(node, setup)
    return await node.submit(...args)
  }
  return new Proxy(node, {
    get(target, key) {
      if (key === 'submit') return submit
      const value: unknown = Reflect.get(target, key)
      // Methods with private fields need the node itself as `this`.
      return typeof value === 'function' ? value.bind(target) : value
    }
  })
}
