/** Runs `sudo swarm doctor` in the guest and parses its report. */
import type { Finding } from '../../../node/app/doctor/check.ts'
import type { Guest } from '../guest.ts'

interface Report {
  /** Whether the machine can act as a requester, and as a provider. */
  can: { request: boolean; provide: boolean }
  checks: Array<{ id: string; findings: Finding[] }>
}

export interface Diagnosis extends Pick<Report, 'can'> {
  /** Returns the findings of the check with this id. */
  of: (id: string) => Finding[]
  errors: Finding[]
}

export async function diagnose(guest: Guest): Promise<Diagnosis> {
  const { can, checks } = JSON.parse((await guest.attemptAsOwner('sudo swarm doctor --json')).stdout) as Report
  return {
    can,
    of: (id) => checks.find((check) => check.id === id)?.findings ?? [],
    errors: checks.flatMap(({ findings }) => findings).filter(({ severity }) => severity === 'error')
  }
}
