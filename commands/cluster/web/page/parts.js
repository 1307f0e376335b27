// What the pages of a task, a schedule and a member are made of.

import { el } from './dom.js'

// facts is a list of names and values; a value that says nothing is left out.
export function facts(values) {
  const list = el('dl')
  for (const [name, value] of Array.isArray(values) ? values : Object.entries(values)) {
    if (value === null || value === undefined || value === '' || value.length === 0) continue
    list.append(el('dt', {}, name), el('dd', {}, ...[value].flat()))
  }
  return list
}

// commands is a list of commands to type, each with its effect.
export const commands = (advice) => el('ul', { class: 'remedy' }, ...advice.map(({ command, effect }) => el('li', {}, el('code', {}, command), ` ${effect}`)))

// head is the title of a page, with the button that closes it.
export function head(title, status, kind) {
  const close = el('button', { type: 'button', class: 'close', 'aria-label': 'Close', on: { click: (e) => e.target.closest('dialog').close() } }, '×')
  return el('header', {}, el('h2', { id: 'detail-title' }, el('bdi', {}, title)), status ? el('span', { class: `status ${kind}` }, status) : '', close)
}

// table has a row for each list of cells.
export function table(label, headings, cells) {
  const row = (one) => el('tr', {}, ...one.map((cell) => el('td', {}, cell ?? '')))
  return el('div', { class: 'scrolls', tabindex: 0, role: 'region', 'aria-label': label },
    el('table', { class: 'list' }, el('thead', {}, el('tr', {}, ...headings.map((h) => el('th', { scope: 'col' }, h)))), el('tbody', {}, ...cells.map(row))))
}

const number = (n) => n.toLocaleString('en')

// progressWords says how far a list is.
export const progressWords = (p) => `${number(p.done)} of ${number(p.total)} ended${p.failed ? `, ${number(p.failed)} failed` : ''}`

// progressBar draws that.
export function progressBar(p) {
  const part = (kind, n) => {
    const node = el('i', { class: kind, hidden: n <= 0 })
    node.style.width = `${(100 * n) / p.total}%`
    return node
  }
  return el('span', { class: 'progress', role: 'img', 'aria-label': progressWords(p) }, part('bad', p.failed), part('ok', p.done - p.failed))
}

// pause returns after so many seconds.
export const pause = (seconds) => new Promise((resolve) => setTimeout(resolve, seconds * 1000))

// staleNote marks a record that the node has read from its own copy.
export const staleNote = ({ stale }) => (stale ? el('p', { class: 'warn' }, 'No majority confirms this. It is what this node knows, and may be out of date.') : '')
