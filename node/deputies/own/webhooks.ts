/** Which of the user's notification targets her deputy can reach. */
import { parseTarget } from '../../core/notify/target.ts'
import { hostAccess } from '../../files/web/host-policy.ts'

export function needsThisMachine(text: string): boolean {
  const target = parseTarget(text)
  return target?.type === 'webhook' ? !target.url.startsWith('https:') : target?.type !== 'none'
}

/** Returns the server of the first webhook that the host's data hosts exclude. */
export function findBlockedWebhook(targets: readonly string[], dataHosts: readonly string[]): string | undefined {
  const urls = targets.map(parseTarget).flatMap((target) => (target?.type === 'webhook' ? new URL(target.url) : []))
  return urls.find((url) => hostAccess(dataHosts, url) === 'refused')?.host
}
