// Schedules with their last runs, locks, running lists, pools, and tasks grouped by job.

import { el, rows, say, set } from './dom.js'
import { progressBar, progressWords } from './parts.js'
import { mood } from './tasks.js'
import { clock, lasting, many, span, until } from './words.js'

// trouble is what is wrong with a schedule, in a word.
const trouble = (s) => (s.overdue ? 'overdue' : s.failing ? 'failed' : '')

// runWords describes a run that has ended.
export const runWords = (r) => [`${r.status}${r.reason || r.exit ? ` (${r.reason ?? r.exit})` : ''} at ${clock(r.at)}`, r.node && `on ${r.node}`, `took ${span(r.took_seconds)}`].filter(Boolean).join(', ')

function run(r) {
  const text = runWords(r)
  return el('a', { href: `#task=${r.task}`, class: `run ${r.status === 'succeeded' ? 'ok' : mood(r.status)}`, title: text, 'aria-label': text, tabindex: -1 })
}

function scheduleRow() {
  const parts = { last: el('a', { class: 'status' }), name: el('a', { class: 'name' }), strip: el('span', { class: 'strip' }), when: el('span', { class: 'when' }), line: el('bdi', { class: 'command' }) }
  return [el('li', {}, parts.last, parts.name, parts.strip, parts.when, parts.line), (s) => {
    const open = s.task && s.ended?.task !== s.task && !s.runs.some((r) => r.task === s.task)
    set(parts.last, 'href', s.task ? `#task=${trouble(s) && s.ended ? s.ended.task : s.task}` : undefined)
    set(parts.last, 'class', `status ${trouble(s) ? 'bad' : open ? 'on' : ''}`)
    say(parts.last, trouble(s) || (open ? 'running' : s.ended?.status ?? 'new'))
    say(parts.name, s.name)
    set(parts.name, 'href', `#schedule=${s.name}`)
    set(parts.name, 'title', `${s.when}: ${s.command}`)
    say(parts.when, s.paused ? 'paused' : s.next ? until(s.next) : 'on event')
    say(parts.line, s.last_line)
    set(parts.line, 'hidden', !s.last_line)
    const ids = s.runs.map((r) => r.task).join()
    if (parts.ids !== ids) parts.strip.replaceChildren(...s.runs.map(run))
    parts.ids = ids
  }]
}

// showSchedules brings the list up to date. Those in trouble come first.
export function showSchedules(section, schedules) {
  const list = section.querySelector('ul'), sorted = [...schedules].sort((a, b) => !trouble(a) - !trouble(b))
  rows(list, sorted.slice(0, list.classList.contains('few') ? 8 : undefined), (s) => s.name, scheduleRow)
}

function listRow() {
  const parts = { name: el('bdi', { class: 'command' }), bar: el('span'), words: el('span', { class: 'when' }) }
  const link = el('a', {}, parts.name, parts.bar, parts.words)
  return [el('li', {}, link), (t) => {
    set(link, 'href', `#task=${t.id}`)
    say(parts.name, t.scheduled ? t.job : t.command)
    say(parts.words, progressWords(t.progress))
    parts.bar.replaceChildren(progressBar(t.progress))
  }]
}

// showLists brings the running lists up to date.
export function showLists(section, lists) {
  rows(section.querySelector('ul'), lists, (t) => t.id, listRow)
  set(section, 'hidden', lists.length === 0)
}

function poolRow() {
  const parts = { name: el('bdi'), work: el('span'), waiting: el('span') }
  return [el('li', {}, parts.name, parts.work, parts.waiting), (p) => {
    say(parts.name, p.name)
    say(parts.work, `${many(p.workers, 'worker')}, ${p.running} running${p.slots === null ? '' : ` in ${many(p.slots, 'slot')}`}`)
    say(parts.waiting, p.waiting ? `${p.waiting} waiting, the oldest for ${span(p.oldest_waiting_seconds)}` : '')
    set(parts.waiting, 'class', p.workers ? 'detail' : 'warn')
  }]
}

// showPools brings the pools of workers up to date.
export function showPools(section, pools) {
  rows(section.querySelector('ul'), pools, (p) => p.name, poolRow)
  set(section, 'hidden', pools.length === 0)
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
    return all.length === 1 ? { ...lead, command: lead.scheduled ? job : lead.command } : { ...lead, command: job, exit: 0, progress: null, node: [...counts].sort(([a], [b]) => (mood(b) === 'bad') - (mood(a) === 'bad')).map(([status, n]) => `${n} ${status}`).join(', ') }
  })
}
