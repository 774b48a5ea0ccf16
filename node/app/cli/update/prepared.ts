/** An update whose new version has been fetched and checked. Nothing that is installed has changed yet. */
export interface PreparedUpdate {
  /** The CHANGELOG.md of the new version. Empty if it has none, or if there is no new version. */
  changelog: string
  /** A shell command that prints that changelog, both before and after the installation. */
  changelogCommand: string
  install: () => Promise<void>
}
