/**
 * Reads the host's firewall, to notice changes and to name the commands that let jobs through it. Whether it does is for
 * `probe.ts` to say.
 */
import { realpathSync } from 'node:fs'
import { findTool, run } from '../host/command.ts'
import { readText } from '../host/read.ts'
import { NAMES_PORT } from './egress-rules.ts'
import type { Traffic } from './probe.ts'

/** The rules for IPv4 that are not Swarm's, without their counters. */
export interface Firewall {
  /** `name` includes the family, as in `inet filter`. */
  tables: Array<{ name: string; text: string }>
  /** Those of iptables-legacy, which nft does not see. */
  legacy: string
}

/** The files from which nftables.service loads its rules: Debian's and Fedora's. */
const NFTABLES_FILES = ['/etc/nftables.conf', '/etc/sysconfig/nftables.conf']

/** Not the names of chains such as `ufw-reject-input`, which stay when ufw is disabled. */
const DROPS = /(?<!-)(?:drop|reject)/i
/** A policy, or a rule without conditions, as nft and iptables-save print them. */
const DROPS_BY_DEFAULT =
  /policy drop|^\s*(?:(?:counter|log)\b.* )?(?:drop|reject|xt target "?REJECT)\b|^:\w+ DROP|^-A \S+ -j (?:DROP|REJECT)/m

/** `ruleset` is all that nft lists, with Swarm's own tables. */
export async function readFirewall(): Promise<{ firewall: Firewall; ruleset: string }> {
  const [ruleset, legacy] = await Promise.all([run(['nft', '--stateless', '--terse', 'list', 'ruleset']), readLegacy()])
  const tables = [...ruleset.matchAll(/^table ((?:ip|inet) (?!swarm_)\S+) \{.*?^\}/gms)]
  return { firewall: { tables: tables.map(([text, name = '']) => ({ name, text })), legacy }, ruleset }
}

async function readLegacy(): Promise<string> {
  // Asking iptables-legacy would load its modules.
  if (readText('/proc/net/ip_tables_names') === '') return ''
  const save = ['iptables-legacy-save', 'iptables-save'].find((name) => findTool(name) !== undefined)
  return save === undefined ? '' : (await run([save])).replaceAll(/^#.*\n| \[[0-9]+:[0-9]+\]/gm, '')
}

/** False if there is no rule that could stop a packet. */
export function mayDrop({ tables, legacy }: Firewall): boolean {
  return DROPS.test(legacy) || tables.some(({ text }) => DROPS.test(text))
}

/** Commands that let the dropped traffic through each firewall in use, now and after a reboot. */
export function allowCommands({ tables, legacy }: Firewall, dropped: readonly Traffic[]): string[] {
  const needs = { input: dropped.includes('names'), forward: dropped.some((kind) => kind !== 'names') }
  // libvirt, fail2ban and VPNs have tables too, which drop only traffic of their own concern.
  const isSomeStrict = [legacy, ...tables.map(({ text }) => text)].some((text) => DROPS_BY_DEFAULT.test(text))
  const suspect = isSomeStrict ? DROPS_BY_DEFAULT : DROPS
  const commands = [
    ...(suspect.test(legacy) ? forIptables(legacy, iptablesName('legacy'), needs) : []),
    ...tables.flatMap(({ name, text }) => {
      if (!suspect.test(text)) return []
      if (name === 'inet firewalld') return FIREWALLD
      const isOfIptables = name === 'ip filter' && /chain (?:INPUT|FORWARD) /.test(text)
      return isOfIptables ? forIptables(text, iptablesName('nft'), needs) : forNftables(name, text, needs)
    })
  ]
  return [...new Set(commands)]
}

/** The hooks at which a job's packets are dropped. */
type Needs = Record<'input' | 'forward', boolean>

/** A job's own table keeps it from the host's services in this zone too. */
const FIREWALLD = ['sudo firewall-cmd --permanent --zone=trusted --add-interface=swe+', 'sudo firewall-cmd --reload']

function forIptables(text: string, iptables: string, { input, forward }: Needs): string[] {
  // These chains exist only while ufw is enabled. It lets answers through by itself.
  if (text.includes('ufw-user-forward'))
    return [
      ...(input ? [`sudo ufw allow in on swe+ to any port ${NAMES_PORT} proto udp`] : []),
      ...(forward ? ['sudo ufw route allow in on swe+'] : [])
    ]
  const hasDocker = text.includes('DOCKER-USER')
  const chain = hasDocker ? 'DOCKER-USER' : 'FORWARD'
  const rules = [
    ...(input ? [`INPUT -i swe+ -p udp --dport ${NAMES_PORT}`] : []),
    ...(forward ? [`${chain} -i swe+`, `${chain} -o swe+`] : [])
  ].map((rule) => `${iptables} -I ${rule} -j ACCEPT`)
  const now = rules.map((rule) => `sudo ${rule}`)
  if (!hasDocker) return [...now, ...saveIptables()]
  // Saving all rules would save Docker's too, which it makes anew at each start.
  const folder = '/etc/systemd/system/docker.service.d'
  const lines = ['[Service]', ...rules.map((rule) => `ExecStartPost=-${rule}`)].map((line) => `'${line}'`).join(' ')
  return [...now, `sudo mkdir -p ${folder}`, `printf '%s\\n' ${lines} | sudo tee -a ${folder}/swarm.conf`]
}

function saveIptables(): string[] {
  if (findTool('apt-get') === undefined) return ['sudo service iptables save']
  const install = findTool('netfilter-persistent') === undefined ? ['sudo apt-get install iptables-persistent'] : []
  return [...install, 'sudo netfilter-persistent save']
}

/** `iptables` is one of two programs, and each sees only its own rules. */
function iptablesName(backend: 'legacy' | 'nft'): string {
  const usual = findTool('iptables')
  const own = findTool(`iptables-${backend}`)
  const isOther = own !== undefined && (usual === undefined || realpathSync(usual) !== realpathSync(own))
  return isOther ? `iptables-${backend}` : 'iptables'
}

function forNftables(table: string, text: string, needs: Needs): string[] {
  const matches = {
    input: [`iifname "swe*" udp dport ${NAMES_PORT}`],
    forward: ['iifname "swe*"', 'oifname "swe*"']
  }
  const chains = [...text.matchAll(/chain ([\w.-]+) \{[^{}]*?type filter hook (input|forward) /g)]
  const rules = chains.flatMap(([, chain, name]) => {
    const hook = name as keyof Needs
    return needs[hook] ? matches[hook].map((match) => `'insert rule ${table} ${chain} ${match} accept'`) : []
  })
  if (rules.length === 0 || !/^\w+ [\w.-]+$/.test(table)) return []
  const print = `printf '%s\\n' ${rules.join(' ')}`
  // A rule for a table that the file does not make would keep the whole file from loading.
  const file = NFTABLES_FILES.find((each) => new RegExp(`^\\s*table ${table}\\s*\\{`, 'm').test(readText(each)))
  if (file !== undefined) return [`${print} | sudo tee -a ${file} | sudo nft -f -`]
  return [
    `${print} | sudo nft -f -`,
    `echo 'to keep these rules after a reboot, add them to the file that loads ${table}'`
  ]
}
