/** Finds the changelog entries that a new version adds. */

export interface Change {
  /** The release, like `0.2.0 (2027-01-31)` or `Unreleased`. */
  release: string
  /** The heading within the release, like `Fixed`. Empty if there is none. */
  section: string
  text: string
}

/** Has the steps for everybody. A longer heading that starts with these words has those for a group of users. */
export const STEPS_SECTION = 'Before you update'
export const SECURITY_SECTION = 'Security'

export function isStep({ section }: Pick<Change, 'section'>): boolean {
  return section.startsWith(STEPS_SECTION)
}

/** Whether the user should read this entry before updating. */
export function isNotice({ section }: Pick<Change, 'section'>): boolean {
  return isStep({ section }) || section === SECURITY_SECTION
}

/**
 * Returns the new entries of CHANGELOG.md, in file order. Skips entries that only moved to another release. Also skips
 * reworded entries, which start with `* `, if their release is already installed.
 */
export function newEntries(oldChangelog: string, newChangelog: string): Change[] {
  const installed = entriesOf(oldChangelog)
  const texts = new Set(installed.map(({ change }) => change.text))
  const versions = new Set(installed.map(({ change }) => versionOf(change)))
  return entriesOf(newChangelog)
    .filter(({ change, isReworded }) => !texts.has(change.text) && !(isReworded && versions.has(versionOf(change))))
    .map(({ change }) => change)
}

function versionOf({ release }: Change): string {
  return release.split(' ')[0] ?? ''
}

function entriesOf(changelog: string): Array<{ change: Change; isReworded: boolean }> {
  let release = ''
  let section = ''
  const entries: Array<{ change: Change; isReworded: boolean }> = []
  for (const line of changelog.split('\n')) {
    if (line.startsWith('## ')) {
      release = line.slice(3).trim()
      section = ''
    } else if (line.startsWith('### ')) section = line.slice(4).trim()
    // In a notice section, plain paragraphs count as entries too.
    else if (release !== '' && (/^[-*] /.test(line) || (isNotice({ section }) && line.trim() !== ''))) {
      const text = withoutLinks(line.replace(/^[-*] /, ''))
      entries.push({ change: { release, section, text }, isReworded: line.startsWith('* ') })
    }
  }
  return entries
}

/** `[name](address)` becomes `name`. */
function withoutLinks(text: string): string {
  return text.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1').trim()
}
