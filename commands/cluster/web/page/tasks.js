// Tasks as rows of a list.

import { el } from './dom.js'
import { progressWords } from './parts.js'
import { ago, lasting } from './words.js'

const bad = ['failed', 'timed-out', 'unknown']
const open = ['queued', 'held', 'assigned', 'running', 'cancelling']

// choices are the lists of tasks that can be looked at.
export const choices = {
  'by job': [],
  newest: [],
  running: ['assigned', 'running', 'cancelling'],
  waiting: ['queued', 'held'],
  failed: bad,
}

// mood is how a status is painted.
export const mood = (status) => (bad.includes(status) ? 'bad' : status === 'running' ? 'on' : '')

// exitWords says how a task ended, where its status does not.
export const exitWords = (exit) => (exit ? `exit ${exit}` : '')

// isOpen reports whether a task has yet to end.
export const isOpen = (t) => open.includes(t.status)

// outcomeWords says where a task runs or how far its elements are, and how it has ended.
function outcomeWords(t) {
  if (t.part) return [t.exit ? `${exitWords(t.exit)} here` : 'here', `in all: ${progressWords(t.progress)}`].join(' · ')
  if (t.progress) return progressWords(t.progress)
  return [t.node, exitWords(t.exit)].filter(Boolean).join(' · ')
}

// timeWords says how long a task has been open, or when it has ended.
export function timeWords(t) {
  if (!t.submitted) return ''
  if (isOpen(t)) return lasting(t.submitted)
  return t.ended ? ago(t.ended) : `begun ${ago(t.submitted)}` // only its part on one machine has ended
}

// taskRow describes a task. The row of a job brings its own key, link, mood, outcome and time.
export function taskRow(t) {
  const outcome = t.outcome ?? outcomeWords(t)
  return el('li', { key: t.key ?? t.id }, el('a', { href: t.href ?? `#task=${t.id}` },
    el('span', { class: `status ${t.mood ?? mood(t.status)}` }, t.status),
    el('bdi', { class: 'command', title: t.command }, t.command),
    el('span', { class: 'where', title: outcome }, outcome),
    el('span', { class: 'when' }, t.when ?? timeWords(t))))
}

// noTasks says that one of the choices has no task whose name contains find.
export function noTasks(choice, find) {
  const none = (...words) => el('p', { class: 'none' }, ...words)
  if (find) return none(`None is named like ${find}.`)
  if (choice === 'failed') return none('None has failed.')
  if (choices[choice].length > 0) return none(`None is ${choice}.`)
  return none('None yet. ', el('code', {}, 'hb run -- COMMAND'), ' runs one on the best member.')
}
