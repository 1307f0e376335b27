// The load of the last hour as small areas.

const minutes = 60
const svg = (tag, attributes) => {
  const node = document.createElementNS('http://www.w3.org/2000/svg', tag)
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value)
  return node
}

// chart is an empty one. What it shows is said in words beside it.
export function chart() {
  const node = svg('svg', { class: 'chart', viewBox: `0 0 ${minutes} 100`, preserveAspectRatio: 'none', 'aria-hidden': 'true' })
  node.append(svg('path', { class: 'area' }), svg('path', { class: 'line' }))
  return node
}

// draw shows figures, a minute each and the newest last; null: nothing is known.
export function draw(node, values, most) {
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
  node.children[0].setAttribute('d', area + (open ? 'V100Z' : ''))
  node.children[1].setAttribute('d', line)
}
