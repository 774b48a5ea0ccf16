/** Checks the attempts of jobs that ask for a total of GPUs. */
import { getOrCreate, leaseOf, type Report, type Rule } from './rule.ts'

interface Committed {
  gpus: number[]
  members: Array<{ peer: string }>
}

/** I22: the members' counts add up to the total, the largest leads, and each member leases exactly its count. */
export function createTotalRule(report: Report): Rule {
  const totals = new Map<string, number>()
  const commits = new Map<string, Committed>()
  const leases = new Map<string, Array<{ node: string; count: number; at: number }>>()
  return {
    see({ line, at }) {
      if (line.event === 'job:submitted' && line['totalGpus'] !== undefined)
        totals.set(String(line.job), Number(line['totalGpus']))
      if (line.event === 'lease:granted' && Array.isArray(line['units']))
        getOrCreate(leases, leaseOf(line), () => []).push({ node: line.node, count: line['units'].length, at })
      const totalGpus = totals.get(String(line.job))
      if (line.event !== 'job:committed' || totalGpus === undefined) return
      const { gpus = [], members = [] } = line as Partial<Committed>
      commits.set(leaseOf(line), { gpus, members })
      if (gpus.reduce((sum, count) => sum + count, 0) !== totalGpus)
        report('I22', `${leaseOf(line)} has ${gpus.join(' + ')} of ${totalGpus} GPUs`, at)
      if (line['driver'] !== members[0]?.peer || gpus[0] !== Math.max(...gpus))
        report('I22', `the largest member of ${leaseOf(line)} does not lead`, at)
    },
    end() {
      for (const [lease, { gpus, members }] of commits) {
        for (const { node, count, at } of leases.get(lease) ?? []) {
          const planned = gpus[members.findIndex(({ peer }) => peer === node)]
          if (count !== planned) report('I22', `${node} has leased ${count} GPUs to ${lease}, not ${planned ?? 0}`, at)
        }
      }
    }
  }
}
