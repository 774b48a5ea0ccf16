/** A node's default name. It is derived from the node's key, and reveals nothing about the machine or its owner. */
import { createHash } from 'node:crypto'

const COLOURS =
  'amber azure beige bronze brown cobalt copper coral cream crimson cyan ebony emerald fawn golden green grey hazel indigo ivory jade khaki lemon lilac lime maroon mauve mint navy ochre olive onyx opal orange peach pearl pink plum purple red rose ruby russet rust saffron salmon sand scarlet sepia sienna silver sky slate steel tan taupe teal topaz turquoise umber violet wheat white yellow'.split(
    ' '
  )
const ANIMALS =
  'ant badger bat bear beaver bee bison boar camel carp cat cod crab crane crow deer dingo dove duck eagle eel elk falcon finch fox frog gecko goat goose gull hare hawk heron horse ibex jay koala lark lemur lion llama lynx mole moose moth mouse newt orca otter owl panda perch pike quail raven robin seal shark sheep shrew sloth snail stork swan'.split(
    ' '
  )

/** Returns a name such as `amber-newt`. Names are not unique. */
export function publicName(peer: string): string {
  const digest = createHash('sha256').update(peer).digest()
  const pick = (words: readonly string[], offset: number): string =>
    words[digest.readUInt16BE(offset) % words.length] ?? ''
  return `${pick(COLOURS, 0)}-${pick(ANIMALS, 2)}`
}
