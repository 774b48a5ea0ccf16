/**
 * Reads the host's firewall, to detect changes and to suggest commands that let job traffic through. The host's
 * interfaces to jobs are named `swe<job name>`. `probe.ts` tests whether the traffic actually passes.
 */
import { realpathSync } from 'node:fs'
import { findTool, run } from '../host/command.ts'
import { readText } from '../host/read.ts'
import { DNS_FORWARDER_PORT } from './egress-rules.ts'
import type { Traffic } from './probe.ts'

/** The rules for IPv4 that are not Swarm's, without their counters. */
export interface Firewall {
  /** `name` includes the family, as in `inet filter`. */
  tables: Array<{ name: string; text: string }>
  /** The iptables-legacy rules, which nft does not see. */
  legacy: string
}

/** The files from which nftables.service loads its rules: Debian's and Fedora's. */
const NFTABLES_FILES = ['/etc/nftables.conf', '/etc/sysconfig/nftables.conf']

/**
 * Matches drop and reject verdicts, but not chain names such as `ufw-reject-input`, which remain when ufw is disabled.
 */
const DROPS = /(?<!-)(?:drop|reject)/i
/** Matches a drop policy or an unconditional drop rule, as nft and iptables-save print them. */
const DROPS_BY_DEFAULT =
  /policy drop|^\s*(?:(?:counter|log)\b.* )?(?:drop|reject|xt target "?REJECT)\b|^:\w+ DROP|^-A \S+ -j (?:DROP|REJECT)/m

/** `ruleset` is nft's complete listing, including Swarm's own tables. */
export async function readFirewall(): Promise<{ firewall: Firewall; ruleset: string }> {
  const [ruleset, legacy] = await Promise.all([run(['nft', '--stateless', '--terse', 'list', 'ruleset']), readLegacy()])
  const tables = [...ruleset.matchAll(/^table ((?:ip|inet) (?!swarm_)\S+) \{.*?^\}/gms)]
  return { firewall: { tables: tables.map(([text, name = '']) => ({ name, text })), legacy }, ruleset }
}

async function readLegacy(): Promise<string> {
  // Running iptables-legacy would load its kernel modules.
  if (readText('/proc/net/ip_tables_names') === '') return ''
  const save = ['iptables-legacy-save', 'iptables-save'].find((name) => findTool(name) !== undefined)
  return save === undefined ? '' : (await run([save])).replaceAll(/^#.*\n| \[[0-9]+:[0-9]+\]/gm, '')
}

/** False if there is no rule that could stop a packet. */
export function mayDrop({ tables, legacy }: Firewall): boolean {
  return DROPS.test(legacy) || tables.some(({ text }) => DROPS.test(text))
}

/**
 * Commands that let the dropped traffic through each firewall in use, now and after a reboot. The traffic kind 'names'
 * is DNS queries.
 */
export function allowCommands({ tables, legacy }: Firewall, dropped: readonly Traffic[]): string[] {
  const blockedHooks = { input: dropped.includes('names'), forward: dropped.some((kind) => kind !== 'names') }
  // libvirt, fail2ban and VPNs have tables too, but drop only their own traffic. So prefer tables that drop by default.
  const hasDefaultDrop = [legacy, ...tables.map(({ text }) => text)].some((text) => DROPS_BY_DEFAULT.test(text))
  const dropPattern = hasDefaultDrop ? DROPS_BY_DEFAULT : DROPS
  const commands = [
    ...(dropPattern.test(legacy) ? iptablesCommands(legacy, iptablesName('legacy'), blockedHooks) : []),
    ...tables.flatMap(({ name, text }) => {
      if (!dropPattern.test(text)) return []
      if (name === 'inet firewalld') return FIREWALLD_COMMANDS
      const isIptablesTable = name === 'ip filter' && /chain (?:INPUT|FORWARD) /.test(text)
      return isIptablesTable
        ? iptablesCommands(text, iptablesName('nft'), blockedHooks)
        : nftablesCommands(name, text, blockedHooks)
    })
  ]
  return [...new Set(commands)]
}

/** The hooks at which a job's packets are dropped. */
type BlockedHooks = Record<'input' | 'forward', boolean>

/** The job's own table still blocks access to the host's services, even in the trusted zone. */
const FIREWALLD_COMMANDS = [
  'sudo firewall-cmd --permanent --zone=trusted --add-interface=swe+',
  'sudo firewall-cmd --reload'
]

function iptablesCommands(text: string, iptables: string, { input, forward }: BlockedHooks): string[] {
  // These chains exist only while ufw is enabled. ufw allows reply traffic by default.
  if (text.includes('ufw-user-forward'))
    return [
      ...(input ? [`sudo ufw allow in on swe+ to any port ${DNS_FORWARDER_PORT} proto udp`] : []),
      ...(forward ? ['sudo ufw route allow in on swe+'] : [])
    ]
  const hasDocker = text.includes('DOCKER-USER')
  const chain = hasDocker ? 'DOCKER-USER' : 'FORWARD'
  const rules = [
    ...(input ? [`INPUT -i swe+ -p udp --dport ${DNS_FORWARDER_PORT}`] : []),
    ...(forward ? [`${chain} -i swe+`, `${chain} -o swe+`] : [])
  ].map((rule) => `${iptables} -I ${rule} -j ACCEPT`)
  const applyCommands = rules.map((rule) => `sudo ${rule}`)
  if (!hasDocker) return [...applyCommands, ...saveIptables()]
  // Saving all rules would also save Docker's, which Docker recreates at each start.
  const folder = '/etc/systemd/system/docker.service.d'
  const lines = ['[Service]', ...rules.map((rule) => `ExecStartPost=-${rule}`)].map((line) => `'${line}'`).join(' ')
  return [...applyCommands, `sudo mkdir -p ${folder}`, `printf '%s\\n' ${lines} | sudo tee -a ${folder}/swarm.conf`]
}

function saveIptables(): string[] {
  if (findTool('apt-get') === undefined) return ['sudo service iptables save']
  const install = findTool('netfilter-persistent') === undefined ? ['sudo apt-get install iptables-persistent'] : []
  return [...install, 'sudo netfilter-persistent save']
}

/** The iptables command for a backend. There are two backends, and each sees only its own rules. */
function iptablesName(backend: 'legacy' | 'nft'): string {
  const defaultPath = findTool('iptables')
  const backendPath = findTool(`iptables-${backend}`)
  const differsFromDefault =
    backendPath !== undefined && (defaultPath === undefined || realpathSync(defaultPath) !== realpathSync(backendPath))
  return differsFromDefault ? `iptables-${backend}` : 'iptables'
}

function nftablesCommands(table: string, text: string, blockedHooks: BlockedHooks): string[] {
  const matches = {
    input: [`iifname "swe*" udp dport ${DNS_FORWARDER_PORT}`],
    forward: ['iifname "swe*"', 'oifname "swe*"']
  }
  const chains = [...text.matchAll(/chain ([\w.-]+) \{[^{}]*?type filter hook (input|forward) /g)]
  const rules = chains.flatMap(([, chain, name]) => {
    const hook = name as keyof BlockedHooks
    return blockedHooks[hook] ? matches[hook].map((match) => `'insert rule ${table} ${chain} ${match} accept'`) : []
  })
  if (rules.length === 0 || !/^\w+ [\w.-]+$/.test(table)) return []
  const print = `printf '%s\\n' ${rules.join(' ')}`
  // A rule for a table that the file does not define would stop the whole file from loading.
  const file = NFTABLES_FILES.find((each) => new RegExp(`^\\s*table ${table}\\s*\\{`, 'm').test(readText(each)))
  if (file !== undefined) return [`${print} | sudo tee -a ${file} | sudo nft -f -`]
  return [
    `${print} | sudo nft -f -`,
    `echo 'to keep these rules after a reboot, add them to the file that loads ${table}'`
  ]
}
