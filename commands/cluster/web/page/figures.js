// The cluster in four numbers, each with its last hour.

import { chart } from './chart.js'
import { el } from './dom.js'
import { many } from './words.js'

// sum adds up a figure of all members, minute by minute.
const sum = (load, what) => load.times.map((_, i) => load.members.reduce((all, m) => all + (m[what][i] ?? 0), 0))

const highest = (load) => load.times.map((_, i) => {
  const known = load.members.map((m) => m.stress[i]).filter((v) => v !== null)
  return known.length ? Math.max(...known) : null
})

function spareWords(spare) {
  if (spare < 0) return 'too few voters are up'
  return spare ? `survives the failure of ${many(spare, 'voter')}` : 'cannot survive the failure of a voter'
}

const figure = (f) => el('div', { class: f.history ? 'figure' : 'figure words' },
  el('p', { class: 'name' }, f.name),
  el('p', { class: 'value' }, el('b', {}, f.value), el('span', {}, f.of)),
  el('p', { class: 'more' }, f.more),
  f.history && chart(f.history, Math.max(1, f.most, ...f.history)))

// figuresView describes the four numbers.
export function figuresView({ status, members, spare }, load) {
  const living = members.filter((m) => m.status === 'alive' || m.status === 'suspect')
  const busiest = living.reduce((most, m) => ((m.stress ?? -1) > (most?.stress ?? -1) ? m : most), null)
  const slots = living.reduce((all, m) => all + (m.tasks.slots ?? 0), 0)
  const running = living.reduce((all, m) => all + (m.tasks.running ?? 0), 0)
  return [
    { name: 'members alive', value: status.members_alive, of: ` of ${status.members}`, more: spareWords(spare) },
    { name: 'highest stress', value: busiest?.stress ?? '–', of: ' of 1000', more: busiest ? `on ${busiest.name}` : '', history: highest(load), most: 1000 },
    { name: 'tasks running', value: running, of: ` of ${many(slots, 'slot')}`, history: sum(load, 'running'), most: slots },
    { name: 'tasks waiting', value: status.tasks.queued, of: status.tasks.held ? `, ${status.tasks.held} held` : '', history: load.queued, most: 0 },
  ].map(figure)
}
