/** Lists this node if it is a pool, and the pools that joined with its join tokens. */
import type { JSX } from 'preact'
import type { NodeStatus } from '../../../jobs/node.ts'
import { poolCause, poolText } from '../../format/pools.ts'
import { capitalised } from '../../format/text.ts'
import { Card, UntrustedText } from '../parts/layout.tsx'

export function Pools({ status: { name, provider, pools = [] } }: { status: NodeStatus }): JSX.Element | null {
  const all = provider.pool === undefined ? pools : [{ name, ...provider.pool }, ...pools]
  if (all.length === 0) return null
  return (
    <Card title="Pools" about="They start providers when jobs need them">
      <ul class="rows">
        {all.map((pool) => (
          <li>
            <div class="grow">
              <strong>
                <UntrustedText>{pool.name}</UntrustedText>
              </strong>{' '}
              <span class="muted">{poolText(pool)}</span>
              {poolCause(pool) !== '' && (
                <p class={pool.problem === undefined ? 'muted' : 'notice warn'}>{capitalised(poolCause(pool))}</p>
              )}
            </div>
          </li>
        ))}
      </ul>
    </Card>
  )
}
