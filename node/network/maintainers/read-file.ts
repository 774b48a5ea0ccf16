/** Reads network files from disk, and selects a node's trust anchor. */
import { readFileSync } from 'node:fs'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import { signersProblem } from '../../../protocol/network/file.ts'
import { type NetworkFileBundle, unpackFile } from '../../../protocol/network/file-wire.ts'
import { NetworkFileError, notFinished, problemText } from './errors.ts'
import { shippedFiles } from './shipped.ts'

/** Parses a network file without checking its signatures. @throws NetworkFileError */
export function readNetworkFile(path: string): NetworkFileBundle {
  let bytes: Buffer
  try {
    bytes = readFileSync(path)
  } catch (cause) {
    throw new NetworkFileError(`the network file ${path} cannot be read: ${(cause as Error).message}`, { cause })
  }
  const bundle = unpackFile(bytes)
  if ('file' in bundle) return bundle
  throw new NetworkFileError(
    `${path} is not a valid network file: ${problemText(bundle)}. Ask the maintainer who sent it for another copy`
  )
}

/**
 * A node's initial versions: the file from `--network-file`, or those that ship with Swarm. The first is the trust
 * anchor, and the later ones can be served to nodes that lack them. Empty if the network has none.
 * @throws NetworkFileError
 */
export function firstFiles(
  {
    network,
    networkFile,
    shipped = shippedFiles
  }: { network: string; networkFile?: string | undefined; shipped?: typeof shippedFiles },
  verify: Verify
): NetworkFileBundle[] {
  if (networkFile === undefined) return shipped(network)
  const bundle = readNetworkFile(networkFile)
  const fileNetwork = bundle.file.network
  if (fileNetwork !== network)
    throw new NetworkFileError(
      `${networkFile} is the file of the network ${fileNetwork}, and this node is in ${network}: start it with --network ${fileNetwork}`
    )
  const problem = signersProblem(bundle, bundle.file, verify)
  if (problem === undefined) return [bundle]
  throw notFinished(networkFile, problem)
}
