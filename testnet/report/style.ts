/** The style sheet of a report, with a light and a dark theme that follow the reader's setting. */
import { DARK_THEME, LIGHT_THEME, SVG_CLASS_STYLES, type Theme } from './theme.ts'

function cssVariables(theme: Theme): string {
  return Object.entries(theme)
    .map(([name, colour]) => `--${name}:${colour}`)
    .join(';')
}

const PLOT_RULES = Object.entries(SVG_CLASS_STYLES)
  .map(([name, properties]) => {
    const rules = Object.entries(properties).map(([key, value]) => {
      if (typeof value === 'string' && value.startsWith('--')) return `${key}:var(${value})`
      return key === 'font-size' ? `${key}:${value}px` : `${key}:${value}`
    })
    return `.${name}{${rules.join(';')}}`
  })
  .join('')

/** The complete style sheet. */
export const STYLE = `
:root{color-scheme:light dark;${cssVariables(LIGHT_THEME)}}
@media(prefers-color-scheme:dark){:root{${cssVariables(DARK_THEME)}}}
*{box-sizing:border-box}
body{margin:0;background:var(--page);color:var(--ink);font:15px/1.5 system-ui,-apple-system,"Segoe UI",sans-serif}
main{max-width:1180px;margin:0 auto;padding:28px 20px 60px}
h1{font-size:26px;margin:0 0 4px}h2{font-size:18px;margin:34px 0 12px}
p{margin:0 0 10px;color:var(--soft);max-width:80ch}
.facts{color:var(--mute);font-size:13px}
.state{display:inline-block;font-size:13px;border:1px solid var(--edge);border-radius:12px;padding:1px 10px;margin:0 8px 8px 0;color:var(--soft)}
.state.good{color:var(--good)}.state.bad{color:var(--bad);font-weight:600}
.tiles{display:grid;grid-template-columns:repeat(auto-fill,minmax(180px,1fr));gap:12px;margin-top:16px}
.tile,.card{background:var(--card);border:1px solid var(--edge);border-radius:8px}
.tile{padding:10px 14px}.tile b{display:block;font-size:24px;font-weight:600}.tile span{color:var(--soft);font-size:13px}.tile i{font-style:normal;color:var(--mute);font-size:12px}
.cards{display:grid;grid-template-columns:repeat(auto-fit,minmax(min(480px,100%),1fr));gap:14px}
.card{margin:0;padding:12px 14px 8px}.card figcaption{font-weight:600;font-size:14px}.card small{display:block;font-weight:400;color:var(--soft);font-size:12.5px}
svg{display:block;width:100%;height:auto;font:12px system-ui,-apple-system,"Segoe UI",sans-serif}
${PLOT_RULES}
.tick{font-variant-numeric:tabular-nums}.spot{fill:transparent}.spot:hover{fill:currentColor}
.wide{overflow-x:auto;background:var(--card);border:1px solid var(--edge);border-radius:8px}
table{border-collapse:collapse;font-size:13px;width:100%}
th,td{text-align:left;padding:5px 12px;border-bottom:1px solid var(--grid);white-space:nowrap}
th{color:var(--soft);font-weight:600;position:sticky;top:0;background:var(--card)}
td.n,th.n{text-align:right;font-variant-numeric:tabular-nums}td.what{white-space:normal;color:var(--mute);min-width:220px}
tr:last-child td{border-bottom:0}
details{margin-top:14px}summary{cursor:pointer;color:var(--soft)}
code,pre{font:12.5px ui-monospace,"SF Mono",Menlo,Consolas,monospace}
pre{background:var(--card);border:1px solid var(--edge);border-radius:8px;padding:12px;overflow-x:auto}
@media print{.card,.tile{break-inside:avoid}}
`
