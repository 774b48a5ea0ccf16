/** `swarm start --dry-run`: shows what this machine would offer, without starting a node or writing anything. */
import type { UnitOffer } from '../../../../protocol/messages/messages.ts'
import type { Config } from '../../../core/config/index.ts'
import type { StrangersRefused } from '../../../core/offering/confinement.ts'
import { expectedRefusal } from '../../daemon/confinable.ts'
import { detectResources } from '../../../machine/gpu/resources.ts'
import { CHECKS, isReady, type Report, runCheck } from '../../doctor/doctor.ts'
import { Severity } from '../../doctor/check.ts'
import type { LoadedConfig } from '../../../core/config/index.ts'
import { coresAndMemory, units } from '../../format/gpus.ts'
import { printFields } from '../../format/table.ts'
import { count } from '../../format/units.ts'
import { type Output, printJson, warn } from '../../terminal/output.ts'
import { acceptedBy, allowText } from '../own-node/status.ts'
import { configuredPrice, chargeText } from '../../../core/offering/price.ts'

export interface OfferPreview {
  units: UnitOffer[]
  problems: string[]
  /** For a pool, the maximum number of providers. `units` then describes one provider. */
  poolMax?: number
  strangersRefused?: StrangersRefused | undefined
  /** Problems that prevent this machine from running jobs, each with the command that fixes it. */
  missing: Array<{ text: string; fix: string }>
}

/** The checks of `swarm doctor` that decide whether jobs can run here. */
const REQUIRED_CHECK_IDS = new Set(['system', 'python-environment'])

export async function previewOffer(loaded: LoadedConfig, env: NodeJS.ProcessEnv): Promise<OfferPreview> {
  const { config } = loaded
  const strangersRefused = await expectedRefusal(config)
  if (config.pool !== undefined) return { ...(await previewPool(config, config.pool)), strangersRefused }
  const context = { ...loaded, env, nodeRuns: false }
  const [resources, reports] = await Promise.all([
    detectResources(config.dataDir, config),
    Promise.all(CHECKS.filter(({ id }) => REQUIRED_CHECK_IDS.has(id)).map((check) => runCheck(check, context)))
  ])
  return { units: resources.units, problems: resources.problems, missing: blockingProblems(reports), strangersRefused }
}

async function previewPool(config: Config, path: string): Promise<OfferPreview> {
  const file = (await import('../../../jobs/pool/file.ts')).readPoolFile(path)
  const { expectedCapabilities } = await import('../../../jobs/pool/offer.ts')
  return { units: expectedCapabilities(config, file, '').units, poolMax: file.max, problems: [], missing: [] }
}

function blockingProblems(reports: readonly Report[]): OfferPreview['missing'] {
  if (isReady(reports, 'provider')) return []
  return reports.flatMap(({ findings }) =>
    findings.filter(({ severity }) => severity === Severity.error).map(({ text, fix }) => ({ text, fix }))
  )
}

export function printOffer(output: Output, config: Config, offer: OfferPreview): void {
  const price = { ...configuredPrice(config), chargeFriends: config.chargeFriends }
  const canRunJobs = config.offer && offer.missing.length === 0 && offer.units.length > 0
  if (output.json)
    return printJson(output, {
      offers: canRunJobs,
      ...offer,
      price: price.priceMicroPerGpuHour,
      currency: price.currency,
      region: config.region,
      allow: config.allow
    })
  const { out, err } = output
  printFields(out, {
    'would offer': canRunJobs
      ? units(offer.units)
      : `${out.colors.yellow('nothing')}${config.offer ? '' : ': disabled (--no-offer)'}`,
    pool: offer.poolMax === undefined ? '' : `up to ${count(offer.poolMax, 'such provider')}`,
    'per unit': offer.units.map((unit) => `${unit.unit}  ${units([unit])}  ${coresAndMemory([unit])}`).join('\n'),
    price: `${chargeText(price)}${config.region === '' ? '' : `, region ${config.region}`}`,
    'accepts jobs from': allowText(acceptedBy(config.allow, offer.strangersRefused), ''),
    'listens on': config.listen.join('\n'),
    announces: config.announce.join('\n'),
    'mesh ports': `${config.meshPorts.first}-${config.meshPorts.last} (UDP)`
  })
  for (const problem of offer.problems) warn(err, problem)
  if (offer.strangersRefused !== undefined) warn(err, offer.strangersRefused.reason)
  for (const { text, fix } of offer.missing)
    err.line(`${err.colors.red('missing:')} ${text}${fix === '' ? '' : `\n  ${err.colors.dim('→')} ${fix}`}`)
}
