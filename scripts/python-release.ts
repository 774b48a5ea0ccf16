/** Generates the Python package's copy of the oldest release that it works with. */
import { OLDEST_RELEASE } from '../node/core/release.ts'

export function pythonRelease(): string {
  return `"""The oldest node that this package works with. Made from package.json by \`npm run gen\`."""

OLDEST_RELEASE: str = "${OLDEST_RELEASE}"
`
}
