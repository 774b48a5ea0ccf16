/** Sanitises untrusted text, such as names, log lines and reasons, before it is printed to a terminal. */
import { stripVTControlCharacters } from 'node:util'

export { shellWord } from '../../core/text/shell-word.ts'

/** Control characters except tabs. They could move the cursor, set a title or write to the clipboard. */
const CONTROL = /(?!\t)\p{Cc}/gu

/** Source of a pattern for escape sequences that only set colours. */
export const SGR_SOURCE = `${String.fromCharCode(27)}\\[[0-9;]*m`
const SGR = new RegExp(SGR_SOURCE, 'g')

/** Removes all escape sequences and control characters, line breaks included. */
export function plain(text: string): string {
  return stripVTControlCharacters(text).replace(CONTROL, '')
}

/** Like `plain`, but keeps colours and resets them at the end. */
export function coloured(text: string): string {
  const codes = text.match(SGR) ?? []
  if (codes.length === 0) return plain(text)
  const parts = text.split(SGR).map(plain)
  return `${parts.map((part, at) => part + (codes[at] ?? '')).join('')}\u001b[0m`
}

export function capitalised(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** Replaces "here" in a provider's error message with "at NAME", or removes it if the name is empty. */
export function withProviderName(reason: string, name: string): string {
  return reason.replace(/ here\b/, name === '' ? '' : ` at ${name}`)
}
