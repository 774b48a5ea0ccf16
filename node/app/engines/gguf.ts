/** Reads the headers of a GGUF model at its hub, without downloading the weights. */
import { describeFiles, filesOf } from '../../files/models/file-list.ts'
import type { Repository } from '../../files/models/hub-client.ts'
import type { KnownModel } from '../../files/models/known-model.ts'

/** The largest vocabularies take about 16 MB. */
const MAX_HEADER_BYTES = 64 * 2 ** 20
/** The sizes of values, by the number of their type. */
const VALUE_BYTES = [1, 1, 2, 2, 4, 4, 4, 1, 0, 0, 8, 8, 8]
const TEXT = 8
const LIST = 9
const WEIGHTS = /(^|\/)(?![^/]*mmproj)[^/]*\.gguf$/i
const QUANTIZATION = /(?:UD-)?(?:[IT]?Q\d\w*|B?F16|MXFP4\w*)$/i

interface Header {
  /** Unsigned integers, such as `block_count`, without the architecture's prefix. A list has its largest value. */
  numbers: Record<string, number>
  tensors: Array<{ name: string; bytes: number; rows: number }>
}

export interface Gguf extends Header {
  /** All quantizations in the repository. */
  quantizations: Array<{ label: string; bytes: number }>
}

/** Undefined for other formats, and if the hub does not report sizes. @throws ModelError */
export async function readGguf(repository: Repository, revision: string, model: KnownModel): Promise<Gguf | undefined> {
  const [first] = model.files.flatMap(({ path }) => (WEIGHTS.test(path) ? path : [])).sort()
  if (first === undefined) return undefined
  const { commit, files: listed } = await filesOf(repository, revision)
  const weights = listed.filter(({ path }) => WEIGHTS.test(path))
  const models = Map.groupBy(await describeFiles(repository, commit, weights), ({ path }) => modelOf(path))
  const gguf: Gguf = { numbers: {}, tensors: [], quantizations: [] }
  for (const { path, sizeBytes } of models.get(modelOf(first)) ?? []) {
    if (sizeBytes === undefined) return undefined
    const header = await repository.read(repository.fileUrl(commit, path), ({ body }) => readHeader(body, sizeBytes))
    if (header === undefined) throw repository.fault(`has no valid GGUF file at ${repository.wanted}/${path}`)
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

function modelOf(path: string): string {
  return path.replace(/(-\d{5}-of-\d{5})?\.gguf$/i, '')
}

/** A header does not state its length, so it is parsed again whenever half as much more has arrived. */
async function readHeader(file: AsyncIterable<Buffer>, fileBytes: number): Promise<Header | undefined> {
  const chunks: Buffer[] = []
  let received = 0
  let tried = 0
  for await (const chunk of file) {
    chunks.push(chunk)
    received += chunk.length
    if (received < Math.min(1.5 * tried, fileBytes)) continue
    tried = received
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
  let at = 0
  const skip = (length: number): number => {
    at += length
    if (at > bytes.length) throw new RangeError('incomplete header')
    return at - length
  }
  const integer = (length: number): number => bytes.readUIntLE(skip(length), Math.min(6, length))
  const text = (): string => bytes.toString('utf8', skip(integer(8)), at)
  const value = (type: number): number => {
    let largest = 0
    if (type === TEXT) skip(integer(8))
    else if (type === LIST) {
      const of = integer(4)
      for (let left = integer(8); left > 0; left--) largest = Math.max(largest, value(of))
    } else if (VALUE_BYTES[type] === undefined) throw new Error('unknown type')
    else return integer(VALUE_BYTES[type])
    return largest
  }
  if (bytes.toString('latin1', skip(8), 4) !== 'GGUF') throw new Error('not GGUF')
  const count = integer(8)
  const values = integer(8)
  const numbers: Header['numbers'] = {}
  for (let left = values; left > 0; left--) numbers[text().replace(/^[^.]*\./, '')] = value(integer(4))
  const places: Array<{ name: string; rows: number; offset: number }> = []
  while (places.length < count) {
    const name = text()
    let rows = 0
    for (let left = integer(4); left > 0; left--) rows = integer(8)
    skip(4)
    places.push({ name, rows, offset: integer(8) })
  }
  // The distance to the next tensor is the size, whatever the quantization.
  const tensors = places
    .sort((a, b) => a.offset - b.offset)
    .map(({ offset, ...tensor }, index) => ({
      ...tensor,
      bytes: (places[index + 1]?.offset ?? fileBytes - at) - offset
    }))
  if (tensors.some((tensor) => tensor.bytes < 0)) throw new Error('truncated file')
  return { numbers, tensors }
}
