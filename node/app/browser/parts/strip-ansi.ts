/** A browser shim for `node:util`, needed because the dashboard reuses the CLI's message formatting. */
import stripAnsi from 'strip-ansi'

export const stripVTControlCharacters = stripAnsi
