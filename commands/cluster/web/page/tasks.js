// Tasks and problems, as lists.

import { el, linked, rows, say, set } from './dom.js'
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

function taskRow() {
  const parts = { status: el('span', { class: 'status' }), command: el('bdi', { class: 'command' }), where: el('span', { class: 'where' }), when: el('span', { class: 'when' }) }
  const link = el('a', {}, parts.status, parts.command, parts.where, parts.when)
  return [el('li', {}, link), (t) => {
    set(link, 'href', `#task=${t.id}`)
    set(parts.status, 'class', `status ${mood(t.status)}`)
    say(parts.status, t.status)
    say(parts.command, t.command)
    set(parts.command, 'title', t.command)
    say(parts.where, [t.node, t.progress && `${t.progress.done} of ${t.progress.total}`, exitWords(t.exit)].filter(Boolean).join(' · '))
    say(parts.when, !t.submitted ? '' : open.includes(t.status) ? lasting(t.submitted) : ago(t.ended ?? t.submitted))
  }]
}

// showTasks brings the list up to date.
export function showTasks(section, tasks, choice) {
  rows(section.querySelector('ul'), tasks, (t) => t.id, taskRow)
  const none = section.querySelector('.none')
  set(none, 'hidden', tasks.length > 0)
  if (choices[choice]?.length !== 0) say(none, `None ${choice === 'failed' ? 'has failed' : `is ${choice}`}.`)
  else if (!none.querySelector('code')) none.replaceChildren('None yet. ', el('code', {}, 'hb run -- COMMAND'), ' runs one on the best member.')
}

// wrongRow always gives the whole reason. It says at once what to do only if it is open: else a
// long list would hide the rest of the page.
function wrongRow(open) {
  const parts = { what: el('p', { class: 'what' }), why: el('p'), more: el('div', { hidden: !open, tabindex: -1 }) }
  parts.button = el('button', { type: 'button', hidden: open, on: { click: () => {
    set(parts.button, 'hidden', true)
    set(parts.more, 'hidden', false)
    parts.more.focus()
  } } }, 'what to do')
  const row = el('li', {}, parts.what, parts.why, parts.button, parts.more)
  return [row, (f) => {
    const said = JSON.stringify(f)
    if (parts.said === said) return
    parts.said = said
    set(row, 'class', f.severity)
    parts.what.replaceChildren(...linked(f.what))
    parts.why.replaceChildren(...linked(f.why ?? ''))
    set(parts.why, 'hidden', !f.why)
    parts.more.replaceChildren(el('ul', { class: 'remedy' }, ...(f.remedy ?? []).map((line) => el('li', {}, ...linked(line)))))
  }]
}

// showWrong names what is not well, the worst first.
export function showWrong(section, wrong) {
  rows(section.querySelector('ul'), wrong, (f) => `${f.id} ${wrong.filter((o) => o.id === f.id).indexOf(f)}`, (f) => wrongRow(f === wrong[0] || wrong.length <= 2))
  set(section, 'hidden', wrong.length === 0)
}
