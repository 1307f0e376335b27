// What the pages have in common.

import { el } from './dom.js'
import { clock } from './words.js'

const isEmpty = (value) => value === null || value === undefined || value === false || value.length === 0

// facts is a list of names and values; a value that says nothing is left out.
export function facts(values) {
  const entries = Array.isArray(values) ? values : Object.entries(values)
  const pair = ([name, value]) => [el('dt', { key: name }, name), el('dd', { key: name }, ...[value].flat())]
  return el('dl', {}, ...entries.filter(([, value]) => !isEmpty(value)).flatMap(pair))
}

// commands is a list of commands to type, each with its effect.
export const commands = (advice) => el('ul', { class: 'remedy' }, ...advice.map(({ command, effect }) => el('li', { key: command }, el('code', {}, command), ` ${effect}`)))

// commandBox shows the command of a task or a schedule.
export const commandBox = (command) => el('pre', { class: 'command', tabindex: 0, 'aria-label': 'Command' }, command)

// rows is a list whose items have keys.
export const rows = (items) => el('ul', { class: 'rows' }, ...items)

// table has a row for each pair of a key and a list of cells.
export function table(label, headings, lines) {
  const row = ([key, cells]) => el('tr', { key }, ...cells.map((cell) => el('td', {}, cell)))
  return el('div', { class: 'scrolls', tabindex: 0, role: 'region', 'aria-label': label },
    el('table', { class: 'list' }, el('thead', {}, el('tr', {}, ...headings.map((h) => el('th', { scope: 'col' }, h)))), el('tbody', {}, ...lines.map(row))))
}

const number = (n) => n.toLocaleString('en')

// progressWords says how far a list is.
export const progressWords = (p) => `${number(p.done)} of ${number(p.total)} ended${p.failed ? `, ${number(p.failed)} failed` : ''}`

// progressBar draws that.
export function progressBar(p) {
  const part = (kind, n) => el('i', { class: kind, hidden: n <= 0, style: { width: `${(100 * n) / p.total}%` } })
  return el('span', { class: 'progress', role: 'img', 'aria-label': progressWords(p) }, part('bad', p.failed), part('ok', p.done - p.failed))
}

// staleNote marks a record that the node has read from its own copy.
export const staleNote = ({ stale }) => stale && el('p', { class: 'warn' }, 'No majority confirms this. It is what this node knows, and may be out of date.')

// oldWords says how old the last answer of a feed is, if there was one.
export const oldWords = ({ at }) => (at ? `What follows is from ${clock(at)}.` : '')

// oldNote says why a feed is old, if it is.
export const oldNote = (feed) => feed.outage && el('p', { class: 'outage', role: 'status' }, `${feed.outage.message}. ${oldWords(feed)}`)
