/** Lines at the end of a terminal that are updated in place. */
import type { Sink } from './output.ts'

export interface LiveLines {
  /** @param lines called lazily, at the next redraw */
  show: (lines: () => string[]) => void
  /** Draws the final state. */
  close: () => void
}

/** The minimum time between redraws. */
const DRAW_INTERVAL_MS = 120

export function liveLines(sink: Sink): LiveLines {
  let height = 0
  let latest: (() => string[]) | undefined
  let drawnAt = 0
  let timer: NodeJS.Timeout | undefined
  const draw = (): void => {
    clearTimeout(timer)
    timer = undefined
    drawnAt = Date.now()
    if (latest === undefined) return
    // Truncate, because a wrapped line cannot be updated in place.
    const lines = latest().map((line) => truncate(line, sink.width - 1))
    sink.write(
      `${height === 0 ? '' : `\u001b[${height}A`}${lines.map((line) => `\u001b[2K${line}\n`).join('')}\u001b[0J`
    )
    height = lines.length
  }
  return {
    show(lines) {
      latest = lines
      timer ??= setTimeout(draw, Math.max(0, DRAW_INTERVAL_MS - (Date.now() - drawnAt)))
    },
    close: draw
  }
}

/** Truncates a line to `width`, not counting colour escape sequences. */
function truncate(line: string, width: number): string {
  let shown = 0
  let result = ''
  for (const part of line.split(/(\u001b\[[0-9;]*m)/)) {
    if (part.startsWith('\u001b[')) result += part
    else {
      result += part.slice(0, Math.max(0, width - shown))
      shown += part.length
    }
  }
  return result
}
