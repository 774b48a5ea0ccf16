/** The machines of a made-up lab. */
import type { MachineView } from '../../jobs/machine-schema.ts'
import { swarmVersion } from '../../core/installation.ts'

function machine(name: string, gpus: string, changes: Partial<MachineView> = {}): MachineView {
  const [count = 1, model = '', memoryGb = 0] = gpus.split(' ')
  const unit = { model, memoryGb: Number(memoryGb), claimed: false }
  return {
    peer: name,
    name,
    relation: 'member',
    isOnline: true,
    lastContactAt: Date.now(),
    version: swarmVersion(),
    units: Array.from({ length: Number(count) }, () => unit),
    use: { busy: 0 },
    warnings: [],
    price: { microPerHour: 0 },
    ...changes
  }
}

export function shownMachines(theirText?: string): MachineView[] {
  const price = { microPerHour: 400_000, currency: 'USD' }
  const details = {
    warnings: [theirText ?? 'A100 is at 89 °C: check its fans and clean out dust'],
    jobs: [{ job: 'j-00112233445566aa', name: theirText ?? 'finetune-llama', requester: 'anna', units: 3 }],
    month: '2026-12',
    providedMs: 412 * 3_600_000,
    earned: [{ currency: 'USD', micro: 58_200_000 }]
  }
  return [
    machine('attic', '2 rtx4090 24', { relation: 'self', use: { busy: 2, utilisationPct: 96 } }),
    machine('tower', '4 a100 80', {
      relation: 'mine',
      use: { busy: 3, utilisationPct: 88 },
      warnings: ['gpu-hot'],
      details
    }),
    machine('den', '1 rtx3090 24', { relation: 'friend', friend: 'anna', notOffered: 'hours' }),
    machine('loft', '1 rtx4080 16', { relation: 'friend', friend: 'ben' }),
    machine('ws-1', '2 l40s 48', { price, use: { busy: 1, utilisationPct: 74 } }),
    machine('ws-2', '2 l40s 48', { price, notOffered: 'disk-full' }),
    machine('ws-3', '2 l40s 48', { price, isOnline: false, use: undefined, lastContactAt: Date.now() - 3 * 3_600_000 }),
    machine('ws-4', '2 l40s 48', {
      price,
      version: '0.8.0',
      isFromAdvert: true,
      use: undefined,
      warnings: ['outdated']
    }),
    machine('ws-5', '2 l40s 48', { price })
  ]
}
