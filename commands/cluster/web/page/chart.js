// The load of the last hour as small areas.

import { el } from './dom.js'

const minutes = 60

// chart shows figures, a minute each and the newest last; null: nothing is known. What it shows
// is said in words beside it.
export function chart(values, most) {
  const at = (i) => minutes - values.length + i
  const y = (v) => (98 - (96 * Math.min(v, most)) / most).toFixed(1)
  let area = '', line = '', open = false
  values.forEach((v, i) => {
    if (v === null) {
      if (open) area += `V100Z`
      open = false
      return
    }
    area += open ? `H${at(i)}V${y(v)}H${at(i) + 1}` : `M${at(i)} 100V${y(v)}H${at(i) + 1}`
    line += open ? `V${y(v)}H${at(i) + 1}` : `M${at(i)} ${y(v)}H${at(i) + 1}`
    open = true
  })
  return el('svg', { class: 'chart', viewBox: `0 0 ${minutes} 100`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    el('path', { class: 'area', d: area + (open ? 'V100Z' : '') }), el('path', { class: 'line', d: line }))
}
