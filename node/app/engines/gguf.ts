/** Reads the headers of a GGUF model from its hub, without downloading the weights. */
import { describeFiles, filesOf } from '../../files/models/file-list.ts'
import type { Repository } from '../../files/models/hub-client.ts'
import type { KnownModel } from '../../files/models/known-model.ts'

/** The largest vocabularies take about 16 MB. */
const MAX_HEADER_BYTES = 64 * 2 ** 20
/** The size of a metadata value, indexed by its GGUF type ID. */
const VALUE_BYTES = [1, 1, 2, 2, 4, 4, 4, 1, 0, 0, 8, 8, 8]
const STRING_TYPE = 8
const ARRAY_TYPE = 9
const WEIGHTS = /(^|\/)(?![^/]*mmproj)[^/]*\.gguf$/i
const QUANTIZATION = /(?:UD-)?(?:[IT]?Q\d\w*|B?F16|MXFP4\w*)$/i

interface Header {
  /**
   * Integer metadata, such as `block_count`, keyed without the architecture prefix. An array is reduced to its largest
   * value.
   */
  numbers: Record<string, number>
  tensors: Array<{ name: string; bytes: number; rows: number }>
}

export interface Gguf extends Header {
  /** All quantizations in the repository. */
  quantizations: Array<{ label: string; bytes: number }>
}

/**
 * Undefined for other formats, and if the hub does not report sizes.
 * @throws ModelError
 */
export async function readGguf(repository: Repository, revision: string, model: KnownModel): Promise<Gguf | undefined> {
  const [first] = model.files.flatMap(({ path }) => (WEIGHTS.test(path) ? path : [])).sort()
  if (first === undefined) return undefined
  const { commit, files: listed } = await filesOf(repository, revision)
  const weights = listed.filter(({ path }) => WEIGHTS.test(path))
  const models = Map.groupBy(await describeFiles(repository, commit, weights), ({ path }) => withoutShardSuffix(path))
  const gguf: Gguf = { numbers: {}, tensors: [], quantizations: [] }
  for (const { path, sizeBytes } of models.get(withoutShardSuffix(first)) ?? []) {
    if (sizeBytes === undefined) return undefined
    const header = await repository.read(repository.fileUrl(commit, path), ({ body }) => readHeader(body, sizeBytes))
    if (header === undefined) throw repository.hubError(`has no valid GGUF file at ${repository.wanted}/${path}`)
    Object.assign(gguf.numbers, header.numbers)
    gguf.tensors.push(...header.tensors)
  }
  for (const [name, parts] of models) {
    const label = QUANTIZATION.exec(name)?.[0]
    const bytes = parts.reduce((sum, { sizeBytes = NaN }) => sum + sizeBytes, 0)
    if (label !== undefined && bytes > 0) gguf.quantizations.push({ label, bytes })
  }
  return gguf
}

function withoutShardSuffix(path: string): string {
  return path.replace(/(-\d{5}-of-\d{5})?\.gguf$/i, '')
}

/** A header does not state its length, so parsing is retried each time the received data has grown by 50%. */
async function readHeader(file: AsyncIterable<Buffer>, fileBytes: number): Promise<Header | undefined> {
  const chunks: Buffer[] = []
  let received = 0
  let lastTriedBytes = 0
  for await (const chunk of file) {
    chunks.push(chunk)
    received += chunk.length
    if (received < Math.min(1.5 * lastTriedBytes, fileBytes)) continue
    lastTriedBytes = received
    try {
      return parseHeader(Buffer.concat(chunks), fileBytes)
    } catch (error) {
      if (!(error instanceof RangeError) || received > MAX_HEADER_BYTES) break
    }
  }
  return undefined
}

/** @throws RangeError if the header is longer than `bytes` */
function parseHeader(bytes: Buffer, fileBytes: number): Header {
  let position = 0
  const skip = (length: number): number => {
    position += length
    if (position > bytes.length) throw new RangeError('incomplete header')
    return position - length
  }
  const readInteger = (length: number): number => bytes.readUIntLE(skip(length), Math.min(6, length))
  const readString = (): string => bytes.toString('utf8', skip(readInteger(8)), position)
  const readValue = (type: number): number => {
    let largest = 0
    if (type === STRING_TYPE) skip(readInteger(8))
    else if (type === ARRAY_TYPE) {
      const elementType = readInteger(4)
      for (let remaining = readInteger(8); remaining > 0; remaining--)
        largest = Math.max(largest, readValue(elementType))
    } else if (VALUE_BYTES[type] === undefined) throw new Error('unknown type')
    else return readInteger(VALUE_BYTES[type])
    return largest
  }
  if (bytes.toString('latin1', skip(8), 4) !== 'GGUF') throw new Error('not GGUF')
  const tensorCount = readInteger(8)
  const metadataCount = readInteger(8)
  const numbers: Header['numbers'] = {}
  for (let remaining = metadataCount; remaining > 0; remaining--)
    numbers[readString().replace(/^[^.]*\./, '')] = readValue(readInteger(4))
  const tensorInfos: Array<{ name: string; rows: number; offset: number }> = []
  while (tensorInfos.length < tensorCount) {
    const name = readString()
    let rows = 0
    for (let remaining = readInteger(4); remaining > 0; remaining--) rows = readInteger(8)
    skip(4)
    tensorInfos.push({ name, rows, offset: readInteger(8) })
  }
  // A tensor's size is the distance to the next one, regardless of quantization.
  const tensors = tensorInfos
    .sort((a, b) => a.offset - b.offset)
    .map(({ offset, ...tensor }, index) => ({
      ...tensor,
      bytes: (tensorInfos[index + 1]?.offset ?? fileBytes - position) - offset
    }))
  if (tensors.some((tensor) => tensor.bytes < 0)) throw new Error('truncated file')
  return { numbers, tensors }
}
