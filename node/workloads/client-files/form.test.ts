import { randomBytes } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import test from 'ava'
import { RefusedError } from '../base/api-errors.ts'
import { readForm } from './form.ts'

interface Encoded {
  type: string
  bytes: Buffer
}

async function encoded(...parts: Array<[string, string | File]>): Promise<Encoded> {
  const form = new FormData()
  for (const [name, value] of parts) form.append(name, value)
  const response = new Response(form)
  return { type: response.headers.get('content-type') ?? '', bytes: Buffer.from(await response.arrayBuffer()) }
}

/** A request whose body arrives in chunks of this size. It fails at its end if the client `disconnects`. */
function requestOf(
  { type, bytes }: Encoded,
  size: number,
  disconnects = false
): { request: Request; sent: () => number } {
  let at = 0
  const body = new ReadableStream<Uint8Array>({
    pull: (controller) => {
      if (at >= bytes.length) return disconnects ? controller.error(new Error('aborted')) : controller.close()
      controller.enqueue(bytes.subarray(at, at + size))
      at += size
    }
  })
  const init = { method: 'POST', headers: { 'content-type': type }, body, duplex: 'half' }
  return { request: new Request('http://localhost/', init), sent: () => at }
}

const sizeOf = async (content: AsyncIterable<Buffer>): Promise<number> => (await buffer(content)).length

test('the file and the fields are read, wherever the chunks end', async (t) => {
  const text = 'one\r\n--\r\n\r\ntwo\r\n'
  const form = await encoded(
    ['other', new File(['skipped'], 'other.txt')],
    ['file', new File([text], 'dir/"größe".jsonl')],
    ['file', new File(['skipped'], 'second.txt')],
    ['long', 'x'.repeat(1025)],
    ['purpose', 'batch']
  )
  for (const size of [1, 2, 3, 7, 64, form.bytes.length]) {
    const { fields, upload } = await readForm(requestOf(form, size).request, async (content) => {
      t.is(String(await buffer(content)), text)
      return text.length
    })
    t.deepEqual(upload, { filename: 'dir/"größe".jsonl', bytes: text.length })
    t.deepEqual(Object.fromEntries(fields), { long: '', purpose: 'batch' })
  }
})

test('a large file is read no faster than it is saved', async (t) => {
  const data = randomBytes(8 << 20)
  const { request, sent } = requestOf(await encoded(['file', new File([data], 'a')]), 65_536)
  const chunks: Buffer[] = []
  let saved = 0
  let mostAhead = 0
  await readForm(request, async (content) => {
    for await (const chunk of content) {
      chunks.push(chunk)
      saved += chunk.length
      mostAhead = Math.max(mostAhead, sent() - saved)
      await yieldToEventLoop()
    }
    return saved
  })
  t.true(Buffer.concat(chunks).equals(data))
  t.true(mostAhead < 1 << 20, `${mostAhead} bytes were buffered`)
})

test('a form that is cut off anywhere is refused, and saving has ended by then', async (t) => {
  const { type, bytes } = await encoded(['purpose', 'batch'], ['file', new File(['content'], 'a')], ['last', 'x'])
  let saving = 0
  const save = async (content: AsyncIterable<Buffer>): Promise<number> => {
    saving += 1
    await yieldToEventLoop()
    return await sizeOf(content).finally(() => (saving -= 1))
  }
  for (let length = 0; length < bytes.lastIndexOf('--') + 2; length++) {
    for (const disconnects of [false, true]) {
      const { request } = requestOf({ type, bytes: bytes.subarray(0, length) }, 50, disconnects)
      await t.throwsAsync(readForm(request, save), { instanceOf: RefusedError }, `${length} bytes`)
      t.is(saving, 0)
    }
  }
})

test('if the file cannot be saved, the rest of the request is read and the error is passed on', async (t) => {
  const form = await encoded(['file', new File([randomBytes(2 << 20)], 'a')], ['purpose', 'batch'])
  const full = new Error('the disk is full')
  const atOnce = async (): Promise<number> => await Promise.reject(full)
  const midway = async (content: AsyncIterable<Buffer>): Promise<number> => {
    for await (const chunk of content) if (chunk.length > 0) throw full
    return 0
  }
  for (const save of [atOnce, midway]) {
    const { request, sent } = requestOf(form, 65_536)
    await t.throwsAsync(readForm(request, save), { is: full })
    t.true(sent() >= form.bytes.length)
  }
})

test('other content types are refused, and a form may have an empty file or none', async (t) => {
  const form = await encoded(['file', 'only text'])
  for (const type of ['', 'application/json', 'application/x-www-form-urlencoded', 'multipart/form-data'])
    await t.throwsAsync(readForm(requestOf({ ...form, type }, 64).request, sizeOf), { message: /multipart\/form-data/ })
  t.is((await readForm(requestOf(form, 64).request, sizeOf)).upload, undefined)
  const empty = await encoded(['file', new File([], 'a')])
  t.deepEqual((await readForm(requestOf(empty, 64).request, sizeOf)).upload, { filename: 'a', bytes: 0 })
})
