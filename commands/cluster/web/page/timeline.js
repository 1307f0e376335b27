// The timeline: a lane for the leader, and for members, links, locks and schedules.

import { el, set } from './dom.js'
import { clock } from './words.js'

// ranges are how far back the timeline can reach, and the step of its axis, in minutes.
export const ranges = { '24 h': { minutes: 1440, step: 180 }, '1 h': { minutes: 60, step: 10 }, '5 min': { minutes: 5, step: 1 } }

// fittingRange returns the name of the shortest range that shows all changes of the last day.
export function fittingRange({ now, lanes }) {
  const ages = lanes.flatMap((lane) => lane.spans).filter((s) => s.state !== 'well').flatMap((s) => (s.to ? [s.from, s.to] : [s.from]))
    .map((t) => (Date.parse(now) - Date.parse(t)) / 60e3).filter((age) => age < ranges['24 h'].minutes)
  return Object.keys(ranges).findLast((name) => ages.length > 0 && Math.max(...ages) < ranges[name].minutes) ?? '24 h'
}

// ticks returns the times of the axis, which are step milliseconds apart.
function ticks(from, to, step) {
  const midnight = new Date(from).setHours(0, 0, 0, 0), all = []
  for (let t = midnight + Math.ceil((from - midnight) / step) * step; t < to - step / 3; t += step) if (t > from + step / 4) all.push(t)
  return all
}

// showTimeline draws one of the ranges.
export function showTimeline(place, { now, lanes }, range) {
  set(place.parentNode, 'hidden', false) // first, so that it has a width
  const to = Date.parse(now), from = to - range.minutes * 60e3
  const step = range.step * 60e3 * (place.clientWidth < 600 ? 2 : 1)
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
    el('span'), el('div', { class: 'axis', 'aria-hidden': 'true' }, ...ticks(from, to, step).map(tick), el('span', { class: 'tick now' }, 'now')),
  )
}
