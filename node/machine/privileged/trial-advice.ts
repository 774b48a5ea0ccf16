/**
 * Turns a failed trial job (the host self-test) into a line of `Capabilities.missing`: what is missing, the fix, and
 * the cause.
 */
import { existsSync } from 'node:fs'
import type { DeviceKind } from './network/device.ts'
import type { TrialFailure } from './trial.ts'

const DENIED = /not permitted|permission denied|read-only file system/i
/** The kernel also reports ENOSPC when a namespace limit is reached. */
const NO_SPACE = /no space left|ENOSPC/i
const UNSUPPORTED = /not supported|not implemented|invalid argument|no such device/i

/** Checks for the marker files of Docker, Podman, and systemd in other containers. */
export function isContainer(): boolean {
  return ['/.dockerenv', '/run/.containerenv', '/run/systemd/container'].some((path) => existsSync(path))
}

/** @param device the last WireGuard implementation that was tried */
export function trialAdvice(failure: TrialFailure, device: DeviceKind, inContainer = isContainer()): string {
  return `${nextStep(failure, device, inContainer)} (a trial job failed: ${failure.cause})`
}

function nextStep({ step, cause }: TrialFailure, device: DeviceKind, inContainer: boolean): string {
  const feature = step === 'sandbox' ? 'sandboxes' : 'job networks'
  if (step === 'streams') return 'kernel support for streams: modprobe -a nft_tproxy nft_log nfnetlink_log'
  if (step === 'addresses')
    return 'IPv6 for job networks: reboot without the option that `grep ipv6 /proc/cmdline /etc/modprobe.d/*` shows'
  if (NO_SPACE.test(cause))
    return `room for ${feature}: raise the limit that \`df /run; sysctl user\` shows to be reached`
  if (step === 'tunnel' && device === 'kernel') return 'a working WireGuard: apt-get install wireguard-go'
  if (DENIED.test(cause) && inContainer) return `permission to create ${feature}: start the container with --privileged`
  if (DENIED.test(cause))
    return `permission to create ${feature}: \`journalctl --boot --grep denied\` shows which security policy refuses it`
  if (UNSUPPORTED.test(cause))
    return `kernel support for ${feature}: boot your distribution's standard kernel in place of the one that \`uname -r\` shows`
  return `support for ${feature}: \`journalctl --dmesg --lines 20\` may show why`
}
