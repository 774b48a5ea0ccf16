/** Generates Prometheus alerting rules that mirror the node's alert rules, based on its `swarm_alert` metric. */
import { type Rule, RULES } from './rules.ts'

export function prometheusRules(): string {
  const lines = Object.entries<Rule>(RULES).flatMap(([name, { summary, severity = 'warning' }]) => [
    `      - alert: Swarm${name.replace(/(?:^|-)(\w)/g, (_, letter: string) => letter.toUpperCase())}`,
    `        expr: swarm_alert{rule="${name}"} == 1`,
    '        labels:',
    `          severity: ${severity === 'note' ? 'info' : severity}`,
    '        annotations:',
    `          summary: ${summary} on {{ $labels.instance }}`
  ])
  return [
    '# Written by `npm run gen` from node/jobs/alerts/rules.ts: change it there. The node needs --metrics.',
    'groups:',
    '  - name: swarm',
    '    rules:',
    ...lines,
    ''
  ].join('\n')
}
