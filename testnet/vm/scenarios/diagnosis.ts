/** Reads `sudo swarm doctor` in the guest. */
import type { Finding } from '../../../node/app/doctor/check.ts'
import type { Guest } from '../guest.ts'

interface Report {
  can: { request: boolean; provide: boolean }
  checks: Array<{ id: string; findings: Finding[] }>
}

export interface Diagnosis extends Pick<Report, 'can'> {
  /** Findings by the id of their check. */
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
