// Schedules with their last runs, locks, running lists, pools, and tasks grouped by job.

import { el } from './dom.js'
import { progressBar, progressWords } from './parts.js'
import { isOpen, mood, timeWords } from './tasks.js'
import { clock, lasting, many, span, until } from './words.js'

// runWords describes a run that has ended.
export const runWords = (r) => [`${r.status}${r.reason || r.exit ? ` (${r.reason ?? r.exit})` : ''} at ${clock(r.at)}`, r.node && `on ${r.node}`, `took ${span(r.took_seconds)}`].filter(Boolean).join(', ')

function run(r) {
  const text = runWords(r)
  return el('a', { key: r.task, href: `#task=${r.task}`, class: `run ${r.status === 'succeeded' ? 'ok' : mood(r.status)}`, title: text, 'aria-label': text, tabindex: -1 })
}

// stateOf returns the status of a schedule, its mood, and the page that explains it. Only a problem is
// red, and not a failed run that no longer counts.
function stateOf(s) {
  if (s.trouble) return { status: s.trouble, mood: 'bad', href: s.blamed ? `#task=${s.blamed}` : `#schedule=${s.name}` }
  const href = s.task ? `#task=${s.task}` : undefined
  return s.open ? { status: 'running', mood: 'on', href } : { status: s.ended?.status ?? 'new', mood: '', href }
}

// byTrouble returns schedules with those in trouble first.
export const byTrouble = (schedules) => schedules.toSorted((a, b) => !a.trouble - !b.trouble)

// scheduleRow describes a schedule in the list.
export function scheduleRow(s) {
  const state = stateOf(s)
  return el('li', { key: s.name },
    el('a', { class: `status ${state.mood}`, href: state.href }, state.status),
    el('a', { class: 'name', href: `#schedule=${s.name}`, title: `${s.when}: ${s.command}` }, s.name),
    el('span', { class: 'strip' }, ...s.runs.map(run)),
    el('span', { class: 'when' }, s.paused ? 'paused' : s.next ? until(s.next) : 'on event'),
    s.last_line && el('bdi', { class: 'command' }, s.last_line))
}

// listRow describes a running list.
export const listRow = (t) => el('li', { key: t.id }, el('a', { href: `#task=${t.id}` },
  el('bdi', { class: 'command' }, t.scheduled ? t.job : t.command),
  el('span', {}, progressBar(t.progress)),
  el('span', { class: 'when' }, progressWords(t.progress))))

// poolRow describes a pool of workers.
export const poolRow = (p) => el('li', { key: p.name },
  el('bdi', {}, p.name),
  el('span', {}, `${many(p.workers, 'worker')}, ${p.running} running${p.slots === null ? '' : ` in ${many(p.slots, 'slot')}`}`),
  el('span', { class: p.workers ? 'detail' : 'warn' }, p.waiting ? `${p.waiting} waiting, the oldest for ${span(p.oldest_waiting_seconds)}` : ''))

// waitersShown is how many waiters of a lock are named.
const waitersShown = 5

function waitersWords(waiting) {
  const name = (s) => `${s.user ? `${s.user} on ` : ''}${s.node}${s.ready === false ? ' (not ready)' : ''}`
  const rest = waiting.length > waitersShown ? ` and ${waiting.length - waitersShown} more` : ''
  return waiting.length > 0 && `waiting: ${waiting.slice(0, waitersShown).map(name).join(', ')}${rest}`
}

function holderView(holder, isUnconfirmed) {
  if (!holder) return el('span', { class: 'bad' }, 'nobody holds it')
  const who = `${holder.user ? `by ${holder.user} ` : ''}on ${holder.node}`
  if (isUnconfirmed) return el('span', { class: 'warn' }, `was held ${who}, and may have stopped`)
  return el('span', { title: holder.command }, `${who} ${lasting(holder.since)}`)
}

// lockRow describes a lock. It is unconfirmed if the node has no leader.
export function lockRow(l, isUnconfirmed) {
  const holder = l.sessions.find((s) => s.held)
  const waiting = l.sessions.filter((s) => !s.held)
  const more = [(holder ?? waiting[0])?.addresses?.join(', '), waitersWords(waiting)]
  return el('li', { key: l.name }, el('bdi', {}, l.name), holderView(holder, isUnconfirmed), el('span', { class: 'detail' }, more.filter(Boolean).join(' · ')))
}

// countWords says how many tasks have each status, the failures first.
function countWords(tasks) {
  const groups = [...Map.groupBy(tasks, (t) => t.status)]
  groups.sort(([a], [b]) => (mood(b) === 'bad') - (mood(a) === 'bad'))
  return groups.map(([status, all]) => `${all.length} ${status}`).join(', ')
}

// jobRow returns one row for the tasks of a job, which come newest first. It leads to a task that is
// open, or else to the newest. A schedule is red while it has a problem, and then leads to that.
function jobRow(tasks, schedule) {
  const lead = tasks.find((t) => t.id === schedule?.blamed) ?? tasks.find(isOpen) ?? tasks[0]
  const row = { ...lead, key: lead.group }
  if (lead.scheduled || (lead.named && tasks.length > 1)) row.command = lead.job
  if (tasks.length > 1) row.outcome = countWords(tasks)
  if (schedule?.trouble) {
    // The problem takes the place of the status, so the other cells must say that a run is open.
    if (isOpen(lead) && tasks.length === 1) row.outcome = [lead.status, lead.node].filter(Boolean).join(' on ')
    return { ...row, when: timeWords(lead), ...stateOf(schedule) }
  }
  if (schedule && mood(lead.status) === 'bad') row.mood = ''
  return row
}

// byJob makes one row of the tasks of each job, the newest job first.
export function byJob(tasks, schedules) {
  const byName = new Map(schedules.map((s) => [s.name, s]))
  const jobs = [...Map.groupBy(tasks, (t) => t.group).values()]
  return jobs.map((all) => jobRow(all, all[0].scheduled ? byName.get(all[0].job) : undefined))
}
