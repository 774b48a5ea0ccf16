/**
 * Types and helpers for doctor checks. A check inspects one aspect of this machine and returns findings, each with a
 * fix.
 */
import type { LoadedConfig } from '../../core/config/index.ts'
import type { NodeStatus } from '../../jobs/node.ts'

/** An error makes the machine unusable for the check's `Purpose`. A warning does not. */
export const Severity = { ok: 'ok', warning: 'warning', error: 'error' } as const
export type Severity = (typeof Severity)[keyof typeof Severity]

/** What a machine is used for. A requester needs only some checks to pass; a provider needs all of them. */
export type Purpose = 'requester' | 'provider'

export interface Finding {
  severity: Severity
  /** One sentence about what was found. */
  text: string
  /** The command or change that fixes the problem. Empty if nothing is wrong. */
  fix: string
}

/** The inputs of a check: the config, the environment and the node's state. */
export interface CheckContext extends LoadedConfig {
  env: NodeJS.ProcessEnv
  /** Whether the node is running, meaning that its socket responds. */
  nodeRuns: boolean
  /** The status reported by the running node. */
  status?: NodeStatus
}

export interface Check {
  id: string
  title: string
  /** The role that requires this check to pass. */
  purpose: Purpose
  /** Reports problems as findings. Rejects only if the check itself is broken. */
  run: (context: CheckContext) => Promise<Finding[]>
}

/** @param id a kebab-case noun. It appears in `--json` output, so it must stay the same across releases */
export function defineCheck(id: string, title: string, purpose: Purpose, run: Check['run']): Check {
  return { id, title, purpose, run }
}

/** A single passing finding. */
export function pass(text: string, fix = ''): Finding[] {
  return [{ severity: Severity.ok, text, fix }]
}

/** A single warning: a problem that should be fixed. */
export function warn(text: string, fix: string): Finding[] {
  return [{ severity: Severity.warning, text, fix }]
}

/** A single error: a problem that must be fixed. */
export function fail(text: string, fix: string): Finding[] {
  return [{ severity: Severity.error, text, fix }]
}
