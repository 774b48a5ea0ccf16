/** Extracts the plots from a report, for papers and slides. Each contains its colours and needs no style sheet. */

/** The plots in a report's HTML, as SVG keyed by file name. */
export function plotsIn(page: string): Map<string, string> {
  const plots = new Map<string, string>()
  for (const [svg, title = ''] of page.matchAll(/<svg xmlns[^>]* aria-label="([^"]*)".*?<\/svg>/gs)) {
    const name = title.replaceAll(/(?:&\w+;|[^\p{L}\p{N}&]|&)+/gu, '-').replaceAll(/^-+|-+$/g, '') || 'figure'
    let file = `${name}.svg`
    for (let number = 2; plots.has(file); number++) file = `${name}-${number}.svg`
    plots.set(file, svg)
  }
  return plots
}

/** The captions of these plots, in the same order. */
export function captionsIn(page: string): string[] {
  const unescapeHtml = (text: string): string =>
    text.replaceAll('&lt;', '<').replaceAll('&gt;', '>').replaceAll('&quot;', '"').replaceAll('&amp;', '&')
  return [...page.matchAll(/<figcaption>([^<]*)<small>([^<]*)<\/small><\/figcaption><svg/g)].map(
    ([, title = '', caption = '']) => unescapeHtml(`${title}. ${caption}`)
  )
}
