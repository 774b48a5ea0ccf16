/** What users read about the owner of a provider. In a private network, nobody is called a stranger. */

interface Related {
  relation?: string | undefined
  isNetworkMember?: boolean | undefined
  attestedImage?: string | undefined
}

/** `mine`, `friend`, `member` or `stranger`. Empty if a stored job has not recorded it. */
export function relationWord({ relation = '', isNetworkMember }: Related): string {
  return relation === 'stranger' && isNetworkMember === true ? 'member' : relation
}

/** Whether it is the user's own machine, a friend's, or a member of her private network. */
export function isTrusted(provider: Related): boolean {
  return ['mine', 'friend', 'member'].includes(relationWord(provider))
}

/** `friend, attested with v1` */
export function relationText(provider: Related): string {
  const { attestedImage } = provider
  return `${relationWord(provider)}${attestedImage === undefined ? '' : `, attested with ${attestedImage}`}`
}
