/** What the bundle changes in packages, so that an idle node is smaller. None of it changes what a node does. */
import { readFile } from 'node:fs/promises'
import type { Plugin } from 'esbuild'

/** A pattern for the paths of files below `node_modules`, and what becomes of their text. */
const CHANGES: Array<[RegExp, (text: string) => string]> = [
  // zod's messages in 64 languages, of which Swarm shows none: 2 MiB.
  [/\/zod\/.*\/locales\/index\.js$/, () => 'export {}'],
  // Noise imports a hash in WebAssembly, which is compiled at once, and then uses the hash of Node.
  [
    /\/@chainsafe\/as-sha256\/lib\/index\.js$/,
    () => "import { hash } from 'node:crypto'; export const digest = (bytes) => hash('sha256', bytes, 'buffer')"
  ],
  // The peer store sorts only to compare its records. To sort by a language, Node reads the rules of all languages: 3 MiB.
  [/\/@libp2p\/peer-store\/dist\/src\/utils\/(?:dedupe-addresses|to-peer-pb)\.js$/, sortByCodes]
]

export const lighterPackages: Plugin = {
  name: 'lighter packages',
  setup({ onLoad }) {
    for (const [filter, change] of CHANGES)
      onLoad({ filter }, async ({ path }) => ({ contents: change(await readFile(path, 'utf8')) }))
  }
}

function sortByCodes(text: string): string {
  const changed = text.replaceAll(/return (\S+)\.localeCompare\((\S+)\);/g, 'return compareCodes($1, $2);')
  return `${changed}\nfunction compareCodes(a, b) { return a < b ? -1 : Number(a > b) }`
}
