// The timeline: a lane for the leader, and for members, links, locks and schedules.

import { el, set } from './dom.js'
import { clock } from './words.js'

// ticks returns the times of the axis: full hours, or every ten minutes of the last hour.
function ticks(from, to, narrow) {
  const step = (to - from > 2 * 3600e3 ? 180 : 10) * 60e3 * (narrow ? 2 : 1)
  const midnight = new Date(from).setHours(0, 0, 0, 0), all = []
  for (let t = midnight + Math.ceil((from - midnight) / step) * step; t < to - step / 3; t += step) if (t > from + step / 4) all.push(t)
  return all
}

// showTimeline draws the last so many hours.
export function showTimeline(place, { now, lanes }, hours) {
  const to = Date.parse(now), from = to - hours * 3600e3
  const share = (t) => (100 * (Math.max(t, from) - from)) / (to - from)
  const bar = (s) => {
    const begin = Date.parse(s.from), end = s.to ? Date.parse(s.to) : to
    if (end < from) return ''
    const text = `${s.text}, ${clock(s.from)} to ${s.to ? clock(s.to) : 'now'}`
    const node = el('span', { class: `span is-${s.state}`, title: text, role: 'img', 'aria-label': text }, share(end) - share(begin) > 8 ? s.text : '')
    node.style.right = `${100 - share(end)}%` // so that the shortest stays inside
    node.style.width = `${share(end) - share(begin)}%`
    return node
  }
  const tick = (t) => {
    const node = el('span', { class: 'tick' }, new Date(t).toTimeString().slice(0, 5))
    node.style.left = `${share(t)}%`
    return node
  }
  place.replaceChildren(
    ...lanes.flatMap((lane) => [el('span', { class: 'name', title: lane.name }, lane.name), el('div', { class: 'lane' }, ...lane.spans.map(bar))]),
    el('span'), el('div', { class: 'axis', 'aria-hidden': 'true' }, ...ticks(from, to, place.clientWidth < 600).map(tick), el('span', { class: 'tick now' }, 'now')),
  )
  set(place.parentNode, 'hidden', false)
}
