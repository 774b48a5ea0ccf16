/**
 * Generates the systemd unit and launchd agent files, which start a node at boot, restart it after a crash, and stop
 * it.
 */
import { DELEGATED } from '../../machine/privileged/cgroup-delegation.ts'

export interface ServiceOptions {
  /** Command that runs `swarm`, as an absolute path. */
  swarm: string
  dataDir: string
  /** Environment variables for the node, such as HOME and PATH, which a service does not inherit. */
  env: Readonly<Record<string, string>>
  /** How long hosted jobs may keep running when the service is stopped. */
  deadlineMs: number
}

/** The maximum time that a node needs to shut down once its jobs have ended (see running/closing/closing.ts). */
const CLOSE_SECONDS = 210

/**
 * Services that load firewall rules, which determine whether jobs can reach the internet. systemd ignores any that are
 * not installed.
 */
const FIREWALLS = ['docker', 'firewalld', 'iptables', 'netfilter-persistent', 'nftables', 'ufw']

/** Directives that only a node running as root needs, for the full sandbox. */
const SYSTEM_UNIT = `Wants=network-online.target
After=network-online.target ${FIREWALLS.map((name) => `${name}.service`).join(' ')}
`
const SYSTEM_SERVICE = `# Jobs run in cgroups inside this service, so its limits hold for all of them together.
Delegate=yes
Environment="${DELEGATED}=true"
# Each job has a limit of its own, which systemd's default for a service would undercut.
TasksMax=infinity
`

/**
 * Returns the systemd unit. A manual `swarm stop` exits with code 0, so the node stays stopped. Any other exit restarts
 * it, with no retry limit, since a full disk or a missing driver may be fixed a week later.
 */
export function systemdUnit({ swarm, dataDir, env, deadlineMs }: ServiceOptions, isSystem: boolean): string {
  const deadline = Math.ceil(deadlineMs / 1000)
  const variables = Object.entries(env).map(([name, value]) => `Environment=${quoted(`${name}=${value}`)}`)
  return `# Written by \`swarm service install\`, which replaces it.
[Unit]
Description=Swarm node in ${dataDir.replaceAll('%', '%%')}
${isSystem ? SYSTEM_UNIT : ''}StartLimitIntervalSec=0

[Service]
Type=exec
${variables.join('\n')}
ExecStart=${quoted(swarm)} start
# The node takes no new jobs, and those that run may go on for a while. The minus is for a node that has ended already.
ExecStop=-${quoted(swarm)} stop --when-idle --deadline ${deadline}s
TimeoutStopSec=${deadline + CLOSE_SECONDS}
KillMode=mixed
Restart=on-failure
RestartSec=10
# The node's memory has its keys, which a crash must not write to the disk.
LimitCORE=0
# A job that takes too much memory must not end the node.
OOMPolicy=continue
${isSystem ? SYSTEM_SERVICE : ''}
[Install]
WantedBy=${isSystem ? 'multi-user.target' : 'default.target'}
`
}

/** Quotes a value for a unit file. Percent signs are doubled, because systemd expands them. */
function quoted(word: string): string {
  const text = word.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('%', '%%').replaceAll('\n', '\\n')
  return `"${text}"`
}

/**
 * Returns the launchd agent, which starts at the user's login. It does not drain jobs on stop, because jobs run only on
 * Linux.
 */
export function launchdAgent({ swarm, env, dataDir }: ServiceOptions, label: string): string {
  const variables = Object.entries(env).map(
    ([name, value]) => `    <key>${escapeXml(name)}</key><string>${escapeXml(value)}</string>`
  )
  const log = escapeXml(`${dataDir}/node.log`)
  return `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key><string>${escapeXml(label)}</string>
  <key>ProgramArguments</key>
  <array><string>${escapeXml(swarm)}</string><string>start</string></array>
  <key>EnvironmentVariables</key>
  <dict>
${variables.join('\n')}
  </dict>
  <key>RunAtLoad</key><true/>
  <key>KeepAlive</key><dict><key>SuccessfulExit</key><false/></dict>
  <key>ThrottleInterval</key><integer>10</integer>
  <key>ExitTimeOut</key><integer>${CLOSE_SECONDS}</integer>
  <key>StandardOutPath</key><string>${log}</string>
  <key>StandardErrorPath</key><string>${log}</string>
</dict>
</plist>
`
}

function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}
