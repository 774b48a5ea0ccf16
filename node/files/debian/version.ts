/** Compares Debian versions, as defined in section 5.6.12 of the Debian Policy Manual. */

/** Negative if `a` is older than `b`, and 0 if they are equal. */
export function compareVersions(a: string, b: string): number {
  const partsOfB = partsOf(b)
  return partsOf(a).reduce((order, part, at) => order || comparePart(part, partsOfB[at]!), 0)
}

/** `1:2.39.5-0+deb12u2` has an epoch, an upstream version and a revision. */
function partsOf(version: string): string[] {
  const [, epoch = '', upstream = '', revision = ''] = /^(?:(\d+):)?(.*?)(?:-([^-]*))?$/.exec(version) ?? []
  return [epoch, upstream, revision]
}

/** A part consists of alternating text and numbers. */
function comparePart(a: string, b: string): number {
  const tokensA = a.split(/(\d+)/)
  const tokensB = b.split(/(\d+)/)
  for (let at = 0; at < Math.max(tokensA.length, tokensB.length); at++) {
    const tokenA = tokensA[at] ?? ''
    const tokenB = tokensB[at] ?? ''
    const order = at % 2 === 0 ? compareText(tokenA, tokenB) : Number(BigInt(tokenA) - BigInt(tokenB))
    if (order !== 0) return order
  }
  return 0
}

function compareText(a: string, b: string): number {
  for (let at = 0; at < Math.max(a.length, b.length); at++) if (a[at] !== b[at]) return rankOf(a[at]) - rankOf(b[at])
  return 0
}

/** A tilde comes first, then the end of the text, then letters, then everything else. */
function rankOf(character: string | undefined): number {
  if (character === undefined) return 0
  if (character === '~') return -1
  return character.charCodeAt(0) + (/[A-Za-z]/.test(character) ? 0 : 256)
}
