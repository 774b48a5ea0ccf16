/** Plots a service's timeline: replica states, client requests and time to first token. */
import { linear, timeline } from '../../report/scale.ts'
import { drawing, element, label, tooltip } from '../../report/svg.ts'
import { LIGHT_THEME } from '../../report/theme.ts'
import type { ReplicaState } from '../../../node/workloads/base/replicas/state.ts'

/** One line of the log that `chat.py` writes. Times are Unix seconds. */
export interface Request {
  /** The index of the simulated chat user. */
  visitor: number
  askedAt: number
  /** When the first token arrived. */
  firstWordAt?: number
  endedAt: number
  /** Empty if the response completed. */
  error: string
}

/** An interval that a replica spent in one state. Times are Unix milliseconds. */
export interface ReplicaSpan {
  provider: string
  state: ReplicaState
  fromAt: number
  toAt: number
}

export interface ServiceTimeline {
  replicas: readonly ReplicaSpan[]
  requests: readonly Request[]
  /** The name of the provider that was killed. */
  lost: string
  /** When the killed provider's replica was last ready, in Unix milliseconds. */
  lostAt: number
}

const WIDTH = 960
const LEFT = 150
const RIGHT = WIDTH - 24
const LANE_HEIGHT = 26
const BAR_HEIGHT = 16
const TTFT_HEIGHT = 110

/**
 * Colours by replica state, then by request phase. A `silent` replica is failing its health check. A request is
 * `waiting` for its first token, `writing` while tokens stream, and `lost` if it was interrupted.
 */
const COLOURS = {
  placing: LIGHT_THEME['grid'],
  loading: '#f0cf7f',
  ready: LIGHT_THEME['c1'],
  silent: LIGHT_THEME['bad'],
  leaving: LIGHT_THEME['mute'],
  waiting: '#b9d3f1',
  writing: LIGHT_THEME['c0'],
  lost: LIGHT_THEME['bad']
} as const

/** Returns a complete SVG document. */
export function plotServiceTimeline({ replicas, requests, lost, lostAt }: ServiceTimeline): string {
  const startAt = Math.min(...replicas.map(({ fromAt }) => fromAt))
  const endAt = Math.max(...replicas.map(({ toAt }) => toAt), ...requests.map(({ endedAt }) => endedAt * 1000))
  const x = timeline(0, endAt - startAt, LEFT, RIGHT)
  const xOf = (time: number): number => x.at(time - startAt)
  const bar = (top: number, from: number, to: number, colour: string | undefined, text: string): string => {
    const shape = {
      x: xOf(from),
      y: top,
      width: Math.max(1, xOf(to) - xOf(from)),
      height: BAR_HEIGHT,
      rx: 2,
      fill: colour
    }
    return element('rect', shape, tooltip(text))
  }

  const providers = [...new Set(replicas.map(({ provider }) => provider))]
  const visitors = [...new Set(requests.map(({ visitor }) => visitor))].sort((a, b) => a - b)
  const replicasTop = 104
  const requestsTop = replicasTop + providers.length * LANE_HEIGHT + 46
  const ttftTop = requestsTop + visitors.length * LANE_HEIGHT + 46
  const bottom = ttftTop + TTFT_HEIGHT

  const replicaBars = replicas.map(({ provider, state, fromAt, toAt }) =>
    bar(
      replicasTop + providers.indexOf(provider) * LANE_HEIGHT,
      fromAt,
      toAt,
      COLOURS[state],
      `${provider}: ${state} for ${seconds(toAt - fromAt)}`
    )
  )
  const requestBars = requests.flatMap(({ visitor, askedAt, firstWordAt = Infinity, endedAt, error }) => {
    const from = askedAt * 1000
    const first = Math.min(firstWordAt, endedAt) * 1000
    const to = endedAt * 1000
    const top = requestsTop + visitors.indexOf(visitor) * LANE_HEIGHT
    const colour = error === '' ? COLOURS.writing : COLOURS.lost
    return [
      bar(top, from, first, COLOURS.waiting, `first token after ${seconds(first - from)}`),
      bar(top, first, to, colour, error === '' ? `generated in ${seconds(to - first)}` : error)
    ]
  })

  const ttfts = requests.flatMap(({ askedAt, firstWordAt }) =>
    firstWordAt === undefined ? [] : [{ askedAt: askedAt * 1000, ms: (firstWordAt - askedAt) * 1000 }]
  )
  const y = linear(0, Math.max(1, ...ttfts.map(({ ms }) => ms / 1000)), bottom, ttftTop + 6)
  const ttftPoints = ttfts.map(({ askedAt, ms }) =>
    element('circle', { cx: xOf(askedAt), cy: y.at(ms / 1000), r: 4, fill: COLOURS.writing }, tooltip(seconds(ms)))
  )
  const gridLines = y.ticks.flatMap((tick) => [
    element('line', { class: 'grid', x1: LEFT, x2: RIGHT, y1: y.at(tick), y2: y.at(tick) }),
    label(LEFT - 8, y.at(tick) + 4, `${tick} s`, { class: 'tick', 'text-anchor': 'end' })
  ])
  const timeLabels = x.ticks.map((tick) =>
    label(x.at(tick), bottom + 20, `${tick / 1000} s`, { class: 'tick', 'text-anchor': 'middle' })
  )
  const names = [
    ...providers.map((name, lane) => [name, replicasTop + lane * LANE_HEIGHT] as const),
    ...visitors.map((visitor, lane) => [`visitor ${visitor + 1}`, requestsTop + lane * LANE_HEIGHT] as const)
  ].map(([name, top]) => label(LEFT - 8, top + 13, name, { class: 'name', 'text-anchor': 'end' }))
  const heading = { 'font-weight': 600, 'font-size': 13 }

  const completedCount = requests.filter(({ error }) => error === '').length
  const median = ttfts.map(({ ms }) => ms).toSorted((a, b) => a - b)[Math.floor(ttfts.length / 2)] ?? 0
  return drawing(
    'a service that loses a provider',
    WIDTH,
    bottom + 36,
    label(24, 32, `A model on three providers, and ${lost} is killed`, { 'font-size': 18, 'font-weight': 600 }),
    label(
      24,
      54,
      `${completedCount} responses, ${requests.length - completedCount} interrupted; first token after ${seconds(median)} (median)`,
      {
        class: 'name'
      }
    ),
    label(24, replicasTop - 12, 'Replicas', heading),
    legend(replicasTop - 12, ['loading', 'ready', 'silent']),
    label(24, requestsTop - 12, 'Requests', heading),
    legend(requestsTop - 12, ['waiting', 'writing', 'lost']),
    label(24, ttftTop - 12, 'Time to first token', heading),
    ...gridLines,
    ...names,
    ...replicaBars,
    ...requestBars,
    ...ttftPoints,
    ...timeLabels,
    label(xOf(lostAt) + 5, ttftTop - 12, 'killed', { class: 'name', fill: COLOURS.lost }),
    element('line', {
      x1: xOf(lostAt),
      x2: xOf(lostAt),
      y1: replicasTop - 6,
      y2: bottom,
      stroke: COLOURS.lost,
      'stroke-width': 1.5,
      'stroke-dasharray': '4 3'
    })
  )
}

function legend(y: number, names: ReadonlyArray<keyof typeof COLOURS>): string {
  return names
    .map((name, index) => {
      const left = LEFT + 40 + index * 90
      const box = element('rect', { x: left, y: y - 9, width: 10, height: 10, rx: 2, fill: COLOURS[name] })
      return box + label(left + 16, y, name, { class: 'note' })
    })
    .join('')
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}
