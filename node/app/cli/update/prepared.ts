/** An update whose new version has been fetched and checked. Nothing that is installed has changed yet. */
export interface PreparedUpdate {
  /** The CHANGELOG.md of the new version. Empty if it has none, or if there is no new version. */
  changelog: string
  install: () => Promise<void>
}
