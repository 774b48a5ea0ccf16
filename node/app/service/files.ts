/** The files that tell systemd and launchd to start a node at boot, after a crash, and how to stop it. */
import { DELEGATED } from '../../machine/privileged/cgroup-delegation.ts'

export interface ServiceOptions {
  /** Command that runs `swarm`, as an absolute path. */
  swarm: string
  dataDir: string
  /** Variables of the node, such as HOME and PATH, which a service does not have by itself. */
  env: Readonly<Record<string, string>>
  /** How long jobs of others may go on when the service is stopped. */
  deadlineMs: number
}

/** A stopping node needs this long at most after its jobs (running/closing.ts). */
const CLOSE_SECONDS = 210

/** Services that load firewall rules, which decide whether jobs reach the internet. systemd ignores those that are absent. */
const FIREWALLS = ['docker', 'firewalld', 'iptables', 'netfilter-persistent', 'nftables', 'ufw']

/** What only root's node needs, for the full sandbox. */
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
 * A unit for systemd. `swarm stop` by hand ends the node with 0, after which it stays stopped; everything else starts it
 * again, for as long as it takes, since a full disk or a missing driver may be mended in a week.
 */
export function systemdUnit({ swarm, dataDir, env, deadlineMs }: ServiceOptions, system: boolean): string {
  const deadline = Math.ceil(deadlineMs / 1000)
  const variables = Object.entries(env).map(([name, value]) => `Environment=${quoted(`${name}=${value}`)}`)
  return `# Written by \`swarm service install\`, which replaces it.
[Unit]
Description=Swarm node in ${dataDir.replaceAll('%', '%%')}
${system ? SYSTEM_UNIT : ''}StartLimitIntervalSec=0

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
${system ? SYSTEM_SERVICE : ''}
[Install]
WantedBy=${system ? 'multi-user.target' : 'default.target'}
`
}

/** A word of a unit file. Percent signs would be replaced there. */
function quoted(word: string): string {
  const text = word.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('%', '%%').replaceAll('\n', '\\n')
  return `"${text}"`
}

/** An agent for launchd. It starts at the user's login. Jobs run on Linux only, so that there are none to wait for. */
export function launchdAgent({ swarm, env, dataDir }: ServiceOptions, label: string): string {
  const variables = Object.entries(env).map(
    ([name, value]) => `    <key>${xml(name)}</key><string>${xml(value)}</string>`
  )
  const log = xml(`${dataDir}/node.log`)
  return `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key><string>${xml(label)}</string>
  <key>ProgramArguments</key>
  <array><string>${xml(swarm)}</string><string>start</string></array>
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

function xml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}
