// Schedules with their last runs, locks, and tasks grouped by job.

import { el, rows, say, set } from './dom.js'
import { mood } from './tasks.js'
import { clock, lasting, span, until } from './words.js'

// trouble is what is wrong with a schedule, in a word.
const trouble = (s) => (s.overdue ? 'overdue' : s.failing ? 'failed' : '')

function run(r) {
  const text = [`${r.status}${r.exit ? ` (${r.exit})` : ''} at ${clock(r.at)}`, r.node && `on ${r.node}`, `took ${span(r.took_seconds)}`].filter(Boolean).join(', ')
  return el('a', { href: `#task=${r.task}`, class: `run ${r.status === 'succeeded' ? 'ok' : mood(r.status)}`, title: text, 'aria-label': text, tabindex: -1 })
}

function scheduleRow() {
  const parts = { last: el('a', { class: 'status' }), name: el('bdi'), strip: el('span', { class: 'strip' }), when: el('span', { class: 'when' }) }
  return [el('li', {}, parts.last, parts.name, parts.strip, parts.when), (s) => {
    const open = s.task && s.ended?.task !== s.task && !s.runs.some((r) => r.task === s.task)
    set(parts.last, 'href', s.task ? `#task=${trouble(s) && s.ended ? s.ended.task : s.task}` : undefined)
    set(parts.last, 'class', `status ${trouble(s) ? 'bad' : open ? 'on' : ''}`)
    say(parts.last, trouble(s) || (open ? 'running' : s.ended?.status ?? 'new'))
    say(parts.name, s.name)
    set(parts.name, 'title', `${s.when}: ${s.command}`)
    say(parts.when, s.paused ? 'paused' : s.next ? until(s.next) : 'on event')
    const ids = s.runs.map((r) => r.task).join()
    if (parts.ids !== ids) parts.strip.replaceChildren(...s.runs.map(run))
    parts.ids = ids
  }]
}

// showSchedules brings the list up to date. Those in trouble come first.
export function showSchedules(section, schedules) {
  rows(section.querySelector('ul'), [...schedules].sort((a, b) => !trouble(a) - !trouble(b)), (s) => s.name, scheduleRow)
  set(section.querySelector('.none'), 'hidden', schedules.length > 0)
}

function lockRow() {
  const parts = { name: el('bdi'), holder: el('span'), more: el('span', { class: 'detail' }) }
  return [el('li', {}, parts.name, parts.holder, parts.more), ([l, stale]) => {
    const holder = l.sessions.find((s) => s.held), waiting = l.sessions.filter((s) => !s.held)
    say(parts.name, l.name)
    say(parts.holder, !holder ? 'nobody holds it' : stale ? `was on ${holder.node}, and may have stopped` : `on ${holder.node} ${lasting(holder.since)}`)
    set(parts.holder, 'class', !holder ? 'bad' : stale ? 'warn' : undefined)
    const names = waiting.slice(0, 5).map((s) => (s.ready === false ? `${s.node} (not ready)` : s.node)).join(', ')
    say(parts.more, [(holder ?? waiting[0])?.addresses?.join(', '), names && `waiting: ${names}${waiting.length > 5 ? ` and ${waiting.length - 5} more` : ''}`].filter(Boolean).join(' · '))
  }]
}

// showLocks brings the list up to date. It is stale if no leader confirms it.
export function showLocks(section, locks, stale) {
  rows(section.querySelector('ul'), locks.map((l) => [l, stale]), ([l]) => l.name, lockRow)
  set(section, 'hidden', locks.length === 0)
}

// byJob makes one row of the tasks of each job, the newest job first. The row leads to the
// newest task that failed, or else to the newest.
export function byJob(tasks) {
  const jobs = new Map()
  for (const t of tasks) {
    if (!jobs.has(t.job)) jobs.set(t.job, [])
    jobs.get(t.job).push(t)
  }
  return [...jobs].map(([job, all]) => {
    const counts = new Map()
    for (const t of all) counts.set(t.status, (counts.get(t.status) ?? 0) + 1)
    const lead = all.find((t) => mood(t.status) === 'bad') ?? all[0]
    return all.length === 1 ? { ...lead, command: lead.scheduled ? job : lead.command } : { ...lead, command: job, exit: 0, node: [...counts].sort(([a], [b]) => (mood(b) === 'bad') - (mood(a) === 'bad')).map(([status, n]) => `${n} ${status}`).join(', ') }
  })
}
