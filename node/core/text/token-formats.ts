/** The formats of well-known access tokens. They are complete, so that data does not match: `AKIA` is also a peptide. */

const TOKEN_FORMATS = {
  huggingFace: /\bhf_[A-Za-z0-9]{20}/,
  openAi: /\bsk-(?:\w+-){0,2}[A-Za-z0-9]{20}/,
  openAiProjectOrAnthropic: /\bsk-(?:proj|svcacct|admin|ant)-[\w-]{40}/,
  gitHubClassic: /\bghp_[A-Za-z0-9]{20}/,
  gitHubApp: /\bgh[osur]_[A-Za-z0-9]{36}/,
  gitHubFineGrained: /\bgithub_pat_[A-Za-z0-9]{22}_[A-Za-z0-9]{59}/,
  gitLab: /\bglpat-[\w-]{20}/,
  slack: /\bxox[a-z]-\d+-[A-Za-z0-9-]{10}/,
  aws: /\b(?:AKIA|ASIA)[A-Z0-9]{16}\b/,
  google: /\bAIza[\w-]{35}(?![\w-])/,
  wandbLogin: /\bwandb[. ]login\b.{1,20}\b[0-9a-f]{40}\b/,
  jsonWebToken: /(?<![\w-])eyJ[\w-]{8,}\.eyJ[\w-]{8,}\./,
  privateKey: /PRIVATE KEY-----/,
  joinToken: /swarm-token-[A-Za-z0-9]{64}/,
  recoveryKey: /swarm-recovery-[A-Za-z0-9]{40}/
}

export type TokenFormat = keyof typeof TOKEN_FORMATS

const ALL_FORMATS = Object.keys(TOKEN_FORMATS) as TokenFormat[]

export function hasToken(text: string, formats: readonly TokenFormat[] = ALL_FORMATS): boolean {
  return formats.some((format) => TOKEN_FORMATS[format].test(text))
}
