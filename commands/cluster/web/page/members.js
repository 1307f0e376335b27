// The members: who they are, how busy, and since when they are not well.

import { chart, draw } from './chart.js'
import { el, rows, say, set } from './dom.js'
import { lasting, trip } from './words.js'

const order = ['dead', 'unreachable', 'suspect', 'alive', 'left']
const collate = new Intl.Collator('en', { numeric: true })

// sorted has those first that want a look.
export const sorted = (members) => [...members].sort((a, b) => order.indexOf(a.status) - order.indexOf(b.status) || collate.compare(a.name, b.name))

// condition is what is to be said of a member that is not simply alive.
export function condition(m) {
  if (m.status !== 'alive') return `${m.status}${m.since ? ` ${lasting(m.since)}` : ''}${m.blame ? `: ${m.blame}` : ''}`
  if (m.tasks.slots === 0) return 'takes no tasks'
  return m.drained ? 'drained' : ''
}

// severity is how bad that is.
export const severity = (m) => ({ dead: 'bad', unreachable: 'bad', suspect: 'warn', left: 'off' })[m.status] ?? (m.tasks.slots === 0 ? 'warn' : '')

const slots = (m) => (m.tasks.slots === null ? '' : `${m.tasks.running ?? 0}/${m.tasks.slots}`)

function row() {
  const parts = { name: el('bdi'), role: el('small'), condition: el('span', { class: 'condition' }), chart: chart(), stress: el('span', { class: 'n' }), slots: el('span', { class: 'n' }), trip: el('span', { class: 'n' }) }
  const aside = { stress: el('span', { class: 'aside' }, 'stress'), slots: el('span', { class: 'aside' }, 'tasks'), trip: el('span', { class: 'aside' }, 'round trip') } // for who hears the page
  const link = el('a', {}, el('span', { class: 'name' }, parts.name, ' ', parts.role), parts.condition, parts.chart, aside.stress, parts.stress, aside.slots, parts.slots, aside.trip, parts.trip)
  return [el('li', {}, link), ([m, load]) => {
    const said = condition(m), gone = m.status === 'dead' || m.status === 'left'
    set(link, 'href', `#member=${m.id}`)
    set(link, 'class', severity(m) || undefined)
    say(parts.name, m.name)
    say(parts.role, [m.role === 'leader' ? 'leader' : m.self ? 'here' : m.pool ? 'worker' : '', m.drained && m.status !== 'left' ? 'drained' : ''].filter(Boolean).join(', '))
    say(parts.condition, said)
    say(parts.stress, gone ? '' : m.stress)
    say(parts.slots, gone ? '' : slots(m))
    say(parts.trip, gone || m.self ? '' : trip(m.rtt_seconds))
    for (const [name, node] of Object.entries(aside)) set(node, 'hidden', !parts[name].textContent)
    set(parts.stress, 'class', m.stress >= 900 && !gone ? 'n warn' : 'n')
    if (load && parts.load !== load) draw(parts.chart, load.stress, 1000)
    parts.load = load
  }]
}

// most is how many members the page shows unless it is asked for all.
export const most = 120

// showMembers brings the list up to date.
export function showMembers(section, members, load, all) {
  const loads = new Map(load.members.map((m) => [m.id, m]))
  const shown = sorted(members).slice(0, all ? undefined : most)
  rows(section.querySelector('ul'), shown.map((m) => [m, loads.get(m.id)]), ([m]) => m.id, row)
}
