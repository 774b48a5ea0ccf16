/**
 * The longest training step on the surviving ranks when one of three ranks on loopback is killed, suspended or
 * replaced.
 */
import { unavailableReason } from '../../../../node/machine/privileged/_lab.ts'
import { Ranks, resultsOf } from '../../../../testnet/sync/ranks.ts'
import type { Bench } from '../../bench.ts'

/** Like the Transformers Trainer, the script runs a collective in every step, so each rank waits for all others. */
const script = `
import time, torch, torch.distributed as dist
dist.init_process_group("gloo")
model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(1800, 1800))
optimizer, ends = torch.optim.AdamW(model.parameters(), fused=True), []
for step in range(60):
    optimizer.zero_grad()
    loss = model(torch.randn(4, 1800)).square().mean()
    time.sleep(0.5)
    loss.backward()
    optimizer.step()
    dist.all_reduce(loss.detach())
    ends.append(time.monotonic())
    print("step", step)
print("RESULT", max(after - before for before, after in zip(ends, ends[1:])))
`

async function longestStep(lab: Ranks, signal: NodeJS.Signals, isReplaced = false): Promise<number[]> {
  const { ranks, replace } = lab.start({ mode: 'local', nodes: 3, script, env: { SWARM_SYNC_MIN_NODES: '2' } })
  const [first, ...others] = ranks
  await first?.waitForOutput(/step 10/)
  first?.signal(signal)
  if (isReplaced) await replace(0)[0]?.waitForOutput(/step 5/)
  return [Math.max(...(await resultsOf<number>(others)))]
}

export const bench: Bench = {
  measurements: [
    { name: 'local_step_after_kill_s', unit: 's', goal: 2, better: 'less' },
    { name: 'local_step_after_hang_s', unit: 's', goal: 12, better: 'less' },
    { name: 'local_step_with_join_s', unit: 's', goal: 2, better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  run: async () => {
    using lab = await Ranks.open()
    return {
      local_step_after_kill_s: await longestStep(lab, 'SIGKILL'),
      local_step_after_hang_s: await longestStep(lab, 'SIGSTOP'),
      local_step_with_join_s: await longestStep(lab, 'SIGKILL', true)
    }
  }
}
