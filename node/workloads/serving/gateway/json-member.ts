/**
 * Edits individual members of a serialized JSON object, and leaves all other bytes unchanged. Integers beyond 2^53,
 * `1.0`, key order and whitespace would not survive `JSON.parse` and `JSON.stringify`.
 */

/** The byte range of a member's value. */
interface MemberSpan {
  name: string
  start: number
  end: number
}

const QUOTE = 0x22
const BACKSLASH = 0x5c
/** Up to this length, scanning a string byte by byte is faster than `indexOf`. */
const SHORT_STRING_BYTES = 64

/**
 * Sets a member of an object. For a duplicate key, sets every occurrence, because engines differ in which one they
 * read.
 * @param json a valid JSON object
 * @param value serialized JSON
 */
export function withMember(json: Buffer, name: string, value: string | Buffer): Buffer {
  const members = findMembers(json)
  const valueBytes = Buffer.from(value)
  const found = members.filter((member) => member.name === name)
  if (found.length === 0) {
    const at = members.at(-1)?.end ?? json.indexOf('{') + 1
    const head = `${members.length === 0 ? '' : ','}${JSON.stringify(name)}:`
    return Buffer.concat([json.subarray(0, at), Buffer.from(head), valueBytes, json.subarray(at)])
  }
  const parts = found.flatMap(({ start }, at) => [json.subarray(found[at - 1]?.end ?? 0, start), valueBytes])
  return Buffer.concat([...parts, json.subarray(found.at(-1)?.end)])
}

/** The bytes of a member's value. For a duplicate key the last one wins, as in `JSON.parse`. */
export function memberOf(json: Buffer, name: string): Buffer | undefined {
  const span = findMembers(json).findLast((member) => member.name === name)
  return span && json.subarray(span.start, span.end)
}

/** Finds the top-level members of the object. */
function findMembers(json: Buffer): MemberSpan[] {
  const spans: MemberSpan[] = []
  let depth = 0
  let name: string | undefined
  let start = 0
  const endMember = (at: number): void => {
    if (name !== undefined) spans.push({ name, ...withoutSpaces(json, start, at) })
    name = undefined
  }
  for (let at = 0; at < json.length; at++) {
    switch (json[at]) {
      case QUOTE: {
        const end = endOfString(json, at)
        if (depth === 1 && name === undefined) name = JSON.parse(json.toString('utf8', at, end)) as string
        at = end - 1
        break
      }
      case 0x7b: // {
      case 0x5b: // [
        depth += 1
        break
      case 0x7d: // }
      case 0x5d: // ]
        if (depth === 1) endMember(at)
        depth -= 1
        break
      case 0x3a: // :
        if (depth === 1) start = at + 1
        break
      case 0x2c: // ,
        if (depth === 1) endMember(at)
        break
      default:
    }
  }
  return spans
}

/** Returns the offset after the closing quote. */
function endOfString(json: Buffer, from: number): number {
  let at = from + 1
  while (at < json.length) {
    const byte = json[at]
    if (byte === QUOTE) return at + 1
    at += byte === BACKSLASH ? 2 : 1
    if (at - from > SHORT_STRING_BYTES) return endOfLongString(json, at)
  }
  return at
}

function endOfLongString(json: Buffer, from: number): number {
  for (let at = json.indexOf(QUOTE, from); at >= 0; at = json.indexOf(QUOTE, at + 1)) {
    let backslashStart = at
    while (backslashStart > from && json[backslashStart - 1] === BACKSLASH) backslashStart -= 1
    if ((at - backslashStart) % 2 === 0) return at + 1
  }
  return json.length
}

function withoutSpaces(json: Buffer, from: number, to: number): Pick<MemberSpan, 'start' | 'end'> {
  let start = from
  let end = to
  while ((json[start] ?? 0xff) <= 0x20) start += 1
  while ((json[end - 1] ?? 0xff) <= 0x20) end -= 1
  return { start, end }
}
