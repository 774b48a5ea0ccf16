/** Why a lease cannot be paid, and what the user can do. The keys are the fields of refusals with the code `price`. */
export const OBSTACLES = Object.freeze({
  currency:
    'the price is in a unit that this job may not spend; a currency needs a monthly limit such as `swarm limit 50USD`, and any --max-price or --budget must be in the same unit',
  chain:
    'there is no way to pay the provider; become friends to get a statement, or run `swarm wallet setup` for its chain if it has one',
  statement: 'the provider would send a statement, but is not your friend; accept that by naming it with --only',
  limit: 'too little is left of the monthly limit; see and raise it with `swarm limit`',
  trust: "too little is left of the provider's allowance; raise it with `swarm trust PEER AMOUNT`",
  deposits:
    'the rest of the monthly limit is in deposits for other providers; run `swarm wallet withdraw`, or raise `swarm limit`',
  withdrawal: 'your deposit for the provider is being withdrawn; `swarm wallet` shows when that ends',
  gpuCheck: "the provider's GPU has not passed this node's benchmark; see `swarm trust`"
})

export type Obstacle = keyof typeof OBSTACLES

/** The explanation for a funnel's example of a `price` refusal, unless the price was simply too high. */
export function obstacleIn(example = ''): string | undefined {
  return Object.entries(OBSTACLES).find(([field]) => example.startsWith(`${field}:`))?.[1]
}

/** The explanation, with a command that can be copied. */
export function obstacleAt(obstacle: Obstacle, peer: string): string {
  return OBSTACLES[obstacle].replace('PEER', peer)
}
