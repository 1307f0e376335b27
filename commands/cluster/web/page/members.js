// The members: who they are, how busy, and since when they are not well.

import { chart } from './chart.js'
import { el } from './dom.js'
import { lasting, trip } from './words.js'

const order = ['dead', 'unreachable', 'suspect', 'alive', 'left']
const collate = new Intl.Collator('en', { numeric: true })

// sorted has those first that want a look.
export const sorted = (members) => [...members].sort((a, b) => order.indexOf(a.status) - order.indexOf(b.status) || collate.compare(a.name, b.name))

// sinceOf returns since when a member has its status. For one that is gone, the log knows that better
// than a node that may have restarted since.
export const sinceOf = (m) => (['dead', 'left'].includes(m.status) && m.down?.since) || m.since

// condition is what is to be said of a member that is not simply alive.
export function condition(m) {
  const since = sinceOf(m)
  if (m.status !== 'alive') return `${m.status}${since ? ` ${lasting(since)}` : ''}${m.blame ? `: ${m.blame}` : ''}`
  if (m.tasks.slots === 0) return 'takes no tasks'
  return m.drained ? 'drained' : ''
}

// severity is how bad that is.
export const severity = (m) => ({ dead: 'bad', unreachable: 'bad', suspect: 'warn', left: 'off' })[m.status] ?? (m.tasks.slots === 0 ? 'warn' : '')

const slots = (m) => (m.tasks.slots === null ? '' : `${m.tasks.running ?? 0}/${m.tasks.slots}`)

// figure returns a number of a row, after its name for those who hear the page.
const figure = (name, value, kind = 'n') => [el('span', { class: 'aside', hidden: (value ?? '') === '' }, name), el('span', { class: kind }, value)]

function roleWords(m) {
  const role = m.role === 'leader' ? 'leader' : m.self ? 'here' : m.pool ? 'worker' : ''
  return [role, m.drained && m.status !== 'left' ? 'drained' : ''].filter(Boolean).join(', ')
}

// memberRow describes a member in the list, with its load of the last hour if that is known.
export function memberRow(m, load) {
  const gone = m.status === 'dead' || m.status === 'left'
  return el('li', { key: m.id }, el('a', { href: `#member=${m.id}`, class: severity(m) || undefined },
    el('span', { class: 'name' }, el('bdi', {}, m.name), ' ', el('small', {}, roleWords(m))),
    el('span', { class: 'condition' }, condition(m)),
    chart(load?.stress ?? [], 1000),
    ...figure('stress', gone ? '' : m.stress, m.stress >= 900 && !gone ? 'n warn' : 'n'),
    ...figure('tasks', gone ? '' : slots(m)),
    ...figure('round trip', gone || m.self ? '' : trip(m.rtt_seconds))))
}
