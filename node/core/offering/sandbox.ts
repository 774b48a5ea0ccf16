/** The setting `sandbox`: the owner's consent to run jobs with less than root and WireGuard give. */

export const SANDBOX_SETTINGS = ['full', 'auto', 'userns', 'process'] as const
export type SandboxSetting = (typeof SANDBOX_SETTINGS)[number]
