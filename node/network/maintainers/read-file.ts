/** Reads network files from the disk, and finds the one that a node begins with. */
import { readFileSync } from 'node:fs'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import { signersProblem } from '../../../protocol/network/file.ts'
import { type FileParcel, unpackFile } from '../../../protocol/network/file-wire.ts'
import { NetworkFileError, notFinished, problemText } from './errors.ts'
import { shippedFiles } from './shipped.ts'

/** Reads a file that maintainers have sent, whoever has signed it. @throws NetworkFileError */
export function readNetworkFile(path: string): FileParcel {
  let bytes: Buffer
  try {
    bytes = readFileSync(path)
  } catch (cause) {
    throw new NetworkFileError(`the network file ${path} cannot be read: ${(cause as Error).message}`, { cause })
  }
  const parcel = unpackFile(bytes)
  if ('file' in parcel) return parcel
  throw new NetworkFileError(
    `${path} is not a valid network file: ${problemText(parcel)}. Ask the maintainer who sent it for another copy`
  )
}

/**
 * The versions that a node begins with: the one that its owner has named, or those of its package. It trusts the first one, and
 * that one leads to the others, which it can then give to nodes with an older package. Empty if the network has none.
 * @throws NetworkFileError
 */
export function firstFiles(
  {
    network,
    networkFile,
    shipped = shippedFiles
  }: { network: string; networkFile?: string | undefined; shipped?: typeof shippedFiles },
  verify: Verify
): FileParcel[] {
  if (networkFile === undefined) return shipped(network)
  const parcel = readNetworkFile(networkFile)
  const of = parcel.file.network
  if (of !== network)
    throw new NetworkFileError(
      `${networkFile} is the file of the network ${of}, and this node is in ${network}: start it with --network ${of}`
    )
  const problem = signersProblem(parcel, parcel.file, verify)
  if (problem === undefined) return [parcel]
  throw notFinished(networkFile, problem)
}
