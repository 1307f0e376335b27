// The timeline: a lane for the leader, and for members, links, locks and schedules.

import { el } from './dom.js'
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

// lanesView describes one of the ranges, up to the time to in milliseconds.
export function lanesView(lanes, range, to) {
  const from = to - range.minutes * 60e3
  const step = range.step * 60e3 * (innerWidth < 760 ? 2 : 1)
  const share = (t) => (100 * (Math.max(t, from) - from)) / (to - from)
  const bar = (s) => {
    const begin = Date.parse(s.from), end = s.to ? Date.parse(s.to) : to
    if (end < from) return ''
    const text = `${s.text}, ${clock(s.from)} to ${s.to ? clock(s.to) : 'now'}`
    const style = { right: `${100 - share(end)}%`, width: `${share(end) - share(begin)}%` } // from the right, so that the shortest stays inside
    return el('span', { key: s.from, class: `span is-${s.state}`, title: text, role: 'img', 'aria-label': text, style }, share(end) - share(begin) > 8 ? s.text : '')
  }
  const tick = (t) => el('span', { key: t, class: 'tick', style: { left: `${share(t)}%` } }, new Date(t).toTimeString().slice(0, 5))
  const row = (lane) => [el('span', { key: `lane ${lane.name}`, class: 'name', title: lane.name }, lane.name), el('div', { key: `lane ${lane.name}`, class: 'lane' }, ...lane.spans.map(bar))]
  return el('div', { id: 'lanes' }, ...lanes.flatMap(row),
    el('span'), el('div', { class: 'axis', 'aria-hidden': 'true' }, ...ticks(from, to, step).map(tick), el('span', { class: 'tick now' }, 'now')))
}

const legendEntry = (state, text) => el('span', {}, el('i', { class: `span ${state}` }), text)

// legend explains the colours.
export const legend = el('p', { id: 'legend' },
  legendEntry('', 'leads or holds'), legendEntry('is-off', 'off on purpose, or unknown'), legendEntry('is-warn', 'impaired'), legendEntry('is-bad', 'down or failed'))
