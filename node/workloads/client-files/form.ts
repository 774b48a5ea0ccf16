/** Reads a form part by part, in the shape in which browsers and OpenAI's clients send files. So no file has to fit into memory. */
import { RefusedError } from '../base/api-errors.ts'

const MAX_HEAD_BYTES = 16 * 1024
const END_OF_HEAD = Buffer.from('\r\n\r\n')

export interface FormPart {
  name: string
  /** Absent if the part is a plain field. */
  filename?: string
  /** To be read to its end, or not at all. */
  content: AsyncGenerator<Buffer>
}

/** @throws RefusedError if it is no such form, or ends too early */
export async function* partsOf(body: AsyncIterable<Uint8Array>, contentType: string): AsyncGenerator<FormPart> {
  const [, quoted, plain] = /^multipart\/form-data\b.*?;\s*boundary=(?:"([^"]+)"|([^;\s]+))/i.exec(contentType) ?? []
  const boundary = quoted ?? plain
  if (boundary === undefined) throw unreadable('send it as multipart/form-data, with the fields file and purpose')
  const mark = Buffer.from(`\r\n--${boundary}`)
  const text = new Scanner(body)
  for await (const _ of text.until(mark));
  while ((await text.take(2)).toString('latin1') !== '--') {
    let head = '\r\n'
    for await (const piece of text.until(END_OF_HEAD)) {
      head += piece.toString('utf8')
      if (head.length > MAX_HEAD_BYTES) throw unreadable('the head of a part is too long')
    }
    const content = text.until(mark)
    yield { ...nameIn(head), content }
    for await (const _ of content);
  }
}

function nameIn(head: string): Pick<FormPart, 'name' | 'filename'> {
  const [disposition = ''] = /^content-disposition:.*$/im.exec(head) ?? []
  const valueOf = (field: string): string | undefined => {
    const [, value] = new RegExp(`[;\\s]${field}="((?:\\\\.|[^"\\\\])*)"`, 'i').exec(disposition) ?? []
    return value?.replace(/\\(["\\])/g, '$1').replace(/%(22|0A|0D)/gi, (code) => decodeURIComponent(code))
  }
  const filename = valueOf('filename')
  return { name: valueOf('name') ?? '', ...(filename === undefined ? {} : { filename }) }
}

/** Finds marks in bytes that come in pieces of any size. */
class Scanner {
  readonly #source: AsyncIterator<Uint8Array>
  /** The first mark has no line before it. */
  #rest: Buffer = Buffer.from('\r\n')

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]()
  }

  async #more(): Promise<void> {
    const { done, value } = await this.#source.next()
    if (done === true) throw unreadable('it ends too early')
    this.#rest = Buffer.concat([this.#rest, value])
  }

  async take(count: number): Promise<Buffer> {
    while (this.#rest.length < count) await this.#more()
    const taken = this.#rest.subarray(0, count)
    this.#rest = this.#rest.subarray(count)
    return taken
  }

  /** Yields all bytes before the mark, and goes on behind it. */
  async *until(mark: Buffer): AsyncGenerator<Buffer> {
    for (;;) {
      const at = this.#rest.indexOf(mark)
      // The mark may have begun in the last bytes.
      const end = at >= 0 ? at : Math.max(0, this.#rest.length - mark.length + 1)
      const passed = this.#rest.subarray(0, end)
      this.#rest = this.#rest.subarray(at >= 0 ? end + mark.length : end)
      if (passed.length > 0) yield passed
      if (at >= 0) return
      await this.#more()
    }
  }
}

function unreadable(why: string): RefusedError {
  return new RefusedError(400, 'invalid_request', `the form cannot be read: ${why}`)
}
