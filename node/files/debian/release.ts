/**
 * The Debian release from which jobs get packages. It is the same for all providers, so that all members get the same
 * versions.
 */
export const RELEASE = {
  /** The display name. */
  title: 'Debian 12',
  suite: 'bookworm',
  /** The libc version that its programs are built against. They also run with newer ones. */
  libc: '2.36',
  /** The CPU architecture, as Debian and Node name it. */
  debianArch: 'amd64',
  arch: 'x64'
} as const
