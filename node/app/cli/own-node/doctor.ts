/** `swarm doctor`: checks this machine, and prints a command to fix each problem. */
import { loadConfig, type LoadedConfig } from '../../../core/config/index.ts'
import { CHECKS, isReady, type Report, runCheck } from '../../doctor/doctor.ts'
import { type CheckContext, Severity } from '../../doctor/check.ts'
import { withRunningSettings } from '../../doctor/running-settings.ts'
import type { GpuReport } from '../../doctor/gpu.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import type { Invocation } from '../../command/command.ts'
import { NODE_RESPONSE_TIMEOUT_MS, configuredSocket } from '../../connection/connect.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { liveLines } from '../../terminal/live-lines.ts'
import { type Output, printJson, type Sink, warn } from '../../terminal/output.ts'
import { trustedSettings } from '../../setup/confinement.ts'

export interface DoctorFlags {
  gpu?: true
  report?: string | true
}

/**
 * Runs all checks. The exit code is 120 only if this machine cannot even submit jobs. Problems that affect only
 * providers are just printed.
 */
export async function showDoctor(invocation: Invocation<DoctorFlags>): Promise<number> {
  const { flags, env, output } = invocation
  if (flags.report !== undefined) return await saveReport(flags.report, invocation)
  const { dataDir, apiSocket } = flags
  const context = await contextOf(loadConfig({ dataDir, apiSocket }, env), env)
  if (flags.gpu === true) return await showGpus(context, output)
  const reports = await withProgress(output.err, output.json, (check) => runCheck(check, context))
  // Whether this machine can submit jobs (`request`) and host them (`provide`).
  const can = { request: isReady(reports, 'requester'), provide: isReady(reports, 'provider') }
  if (output.json) printJson(output, { can, checks: reports })
  else {
    printReports(output.out, reports)
    printVerdict(output.out, { 'can request jobs': can.request, 'can host jobs': can.provide })
  }
  return can.request ? ExitCode.ok : ExitCode.internal
}

async function contextOf(loaded: LoadedConfig, env: NodeJS.ProcessEnv): Promise<CheckContext> {
  const socket = configuredSocket(loaded.config)
  const nodeRuns = await isAlive(socket)
  const status = nodeRuns ? await statusAt(socket) : undefined
  if (status === undefined) return { ...loaded, env, nodeRuns }
  const init = { signal: AbortSignal.timeout(NODE_RESPONSE_TIMEOUT_MS) }
  // A node that stops responding must not end the checks.
  const { settings } = await responseJson(apiClient(socket).settings.$get({}, { init })).catch(() => ({ settings: [] }))
  return { ...withRunningSettings(loaded, trustedSettings(loaded.config.dataDir, settings)), env, nodeRuns, status }
}

/** `--report`: the exit code is 0 if the file was written, regardless of the check results. */
async function saveReport(file: string | true, { flags, env, output }: Invocation<DoctorFlags>): Promise<number> {
  const { settingsForReport, writeReport } = await import('./doctor-report.ts')
  const { loaded, settingsError } = settingsForReport(flags, env)
  if (settingsError !== undefined) warn(output.err, `${settingsError.message}; checking with default settings`)
  const context = await contextOf(loaded, env)
  const checks = await withProgress(output.err, output.json, (check) => runCheck(check, context))
  const gpu = flags.gpu === true ? await gpusWithProgress(context, output) : undefined
  if (gpu !== undefined && !output.json) printGpus(output.err, gpu)
  await writeReport(file, context, { checks, gpu, settingsError }, output)
  return ExitCode.ok
}

async function gpusWithProgress(context: CheckContext, { err, json }: Output): Promise<GpuReport> {
  const { examineGpus } = await import('../../doctor/gpu.ts')
  const showsProgress = err.isTerminal && !json
  const report = await examineGpus(context, (title) => {
    if (showsProgress) err.write(`\r\x1b[2K  … ${title}`)
  })
  if (showsProgress) err.write('\r\x1b[2K')
  return report
}

/** `--gpu`: prints a shareable GPU report. The exit code is 0 only if every GPU works in the node's sandbox. */
async function showGpus(context: CheckContext, output: Output): Promise<number> {
  const { out, json } = output
  const report = await gpusWithProgress(context, output)
  if (json) printJson(output, report)
  else printGpus(out, report)
  return report.works ? ExitCode.ok : ExitCode.internal
}

function printGpus(sink: Sink, { about, checks, works, otherSandboxes }: GpuReport): void {
  for (const [name, text] of Object.entries(about)) sink.line(`${name}: ${text}`)
  sink.line()
  printReports(sink, checks)
  const verdict: Record<string, boolean> = { 'GPUs work in sandboxes': works }
  for (const { sandbox, checks, works, missing } of otherSandboxes) {
    const title = `with --sandbox ${sandbox}`
    sink.line(`\n${title}:${missing === undefined ? '' : ` not tested; it needs ${missing}`}`)
    printReports(sink, checks)
    if (missing === undefined) verdict[title] = works
  }
  printVerdict(sink, verdict)
}

/**
 * Fetches the running node's status. Returns undefined if the node is hung or shutting down, when its socket still
 * exists.
 */
async function statusAt(socket: string): Promise<NodeStatus | undefined> {
  const init = { signal: AbortSignal.timeout(NODE_RESPONSE_TIMEOUT_MS) }
  return await responseJson(apiClient(socket).status.$get({}, { init })).catch(() => undefined)
}

/** Runs the checks. On a terminal, those that are still running are shown. */
async function withProgress(
  sink: Sink,
  quiet: boolean,
  run: (check: (typeof CHECKS)[number]) => Promise<Report>
): Promise<Report[]> {
  if (quiet || !sink.isTerminal) return await Promise.all(CHECKS.map(run))
  const running = new Set(CHECKS)
  const live = liveLines(sink)
  // One line, because a list taller than the terminal could not be erased.
  const progress = (): string[] => [`  … checking: ${[...running].map(({ title }) => title).join(', ')}`]
  live.show(progress)
  try {
    return await Promise.all(
      CHECKS.map(async (check) => {
        const report = await run(check)
        running.delete(check)
        live.show(progress)
        return report
      })
    )
  } finally {
    live.show(() => [])
    live.close()
  }
}

function printReports({ colors, line }: Sink, reports: readonly Report[]): void {
  const width = Math.max(...reports.map(({ title }) => title.length))
  const marks = {
    [Severity.ok]: colors.green('✓'),
    [Severity.warning]: colors.yellow('!'),
    [Severity.error]: colors.red('✗')
  }
  for (const { title, findings } of reports) {
    findings.forEach(({ severity, text, fix }, index) => {
      line(`${marks[severity]} ${(index === 0 ? title : '').padEnd(width)}  ${text}`)
      if (fix !== '') line(`${' '.repeat(width + 4)}${colors.dim('→')} ${colors.bold(fix)}`)
    })
  }
}

function printVerdict({ colors, line }: Sink, verdict: Record<string, boolean>): void {
  const yesOrNo = (yes: boolean): string => (yes ? colors.green('yes') : colors.red('no'))
  const answers = Object.entries(verdict).map(([question, yes]) => `${question}: ${yesOrNo(yes)}`)
  line(`\n${answers.join('   ')}`)
}
