// The page of one task, or of a list with its lines.

import { el, linked } from './dom.js'
import { Feed } from './feed.js'
import { Output } from './output.js'
import { commandBox, commands, facts, progressBar, progressWords, staleNote, table } from './parts.js'
import { exitWords, mood } from './tasks.js'
import { ago, bytes, clock, span, took } from './words.js'

const attempt = (a) => el('li', {}, [`${a.n}. on ${a.node}`, a.started && `began ${clock(a.started)}`, a.started && a.ended && `took ${took(a.started, a.ended)}`, exitWords(a.exit), a.signal && `signal ${a.signal}`, a.outcome, a.error].filter(Boolean).join(', '))

// changes says how a failed run differs from the last successful one.
function changes(c) {
  if (!c) return ''
  const good = c.last_success, lines = c.differences.map((d) => `${d.text}${d.at ? ` (${clock(d.at)})` : ''}`)
  if (!lines.length) lines.push(c.compared ? 'hb has recorded no difference.' : 'Its record has expired, so there is nothing to compare with.')
  return el('section', { class: 'changes' }, el('h3', {}, 'Since the last success'),
    el('a', { href: `#task=${good.task}` }, `${clock(good.at)}${good.node ? ` on ${good.node}` : ''}`), el('ul', {}, ...lines.map((line) => el('li', {}, ...linked(line)))))
}

function summary(task) {
  const first = task.attempts.find((a) => a.started), [whole, element] = task.id.split('.')
  const unreached = task.missing.map((m) => `${m.node} (${m.why})`).join(', ')
  return [
    staleNote(task),
    commandBox(task.command),
    facts({
      schedule: task.schedule && el('a', { href: `#schedule=${task.schedule}` }, task.schedule), 'part of': element && el('a', { href: `#task=${whole}`, class: 'id' }, whole),
      line: task.item, user: task.user, waits: task.waiting && linked(task.waiting), why: task.reason, error: task.result?.error, 'not reached': unreached,
      submitted: task.submitted && `${clock(task.submitted)}, ${ago(task.submitted)}${task.by ? `, by ${task.by}` : ''}`,
      [task.ended ? 'took' : 'runs for']: first && took(first.started, task.ended),
      exit: task.exit === null || (unreached && !task.progress?.failed) ? '' : String(task.exit), on: task.attempts.at(-1)?.node ?? task.on,
      'CPU time': task.progress ? '' : task.result && span(task.result.cpu_seconds), memory: task.result?.max_rss_bytes && bytes(task.result.max_rss_bytes),
    }),
    changes(task.changes),
    task.attempts.length > 1 ? el('section', {}, el('h3', {}, 'Attempts'), el('ul', { class: 'attempts' }, ...task.attempts.map(attempt))) : '',
    commands(task.advice),
  ]
}

const elementCells = (task, e) => [
  el('a', { href: `#task=${task.id}.${e.n}` }, e.n),
  el('span', {}, el('span', { class: `status ${mood(e.status)}` }, e.status), ` ${exitWords(e.exit)}`),
  e.node,
  el('bdi', { class: 'command' }, e.item ?? e.step),
]

// unseenWords says why the lines of a list are not shown, if they are not.
function unseenWords(task) {
  if (task.items === null || task.elements.every((e) => e.item !== null)) return ''
  return task.item_lost ?? 'Only its submitter and administrators see the lines.'
}

export class TaskPage {
  #find = ''
  #limit = 100 // of the elements
  #output = null // of a task without elements

  constructor(id) {
    this.feed = new Feed('task', {
      values: () => ({ id, find: this.#find, limit: this.#limit }),
      seconds: () => (this.#isSettled() ? 15 : 2),
      take: (task) => {
        if (!task.progress) this.#output ??= new Output(id)
      },
    })
  }

  // isSettled reports whether the task can change only a little, as when it is retried or deleted.
  #isSettled() {
    const { value, fault } = this.feed
    return Boolean(value?.ended) && !value.stale && !fault
  }

  stop() {
    this.feed.stop()
    this.#output?.feed.stop()
  }

  view() {
    const task = this.feed.value
    if (!task) return null
    const rest = task.progress ? this.#elements(task) : this.#output.view(Boolean(this.feed.outage))
    return { title: task.schedule ?? task.name, status: task.status, mood: mood(task.status), content: [...summary(task), rest] }
  }

  #elements(task) {
    const hasLines = task.items !== null
    const counts = Object.entries(task.counts).filter(([status]) => status !== 'failed').map(([status, n]) => `, ${n} ${status}`).join('')
    const filter = (event) => {
      this.#find = event.target.value
      this.feed.refresh()
    }
    const more = () => {
      this.#limit *= 4
      this.feed.refresh()
    }
    return el('section', { key: 'elements', class: 'elements' },
      progressBar(task.progress),
      el('p', {}, progressWords(task.progress), el('small', {}, counts)),
      el('h3', {}, hasLines ? 'Lines' : 'Elements'),
      el('input', { type: 'search', placeholder: 'filter', 'aria-label': 'Filter by line or machine', oninput: filter }),
      el('p', { class: 'note' }, unseenWords(task)),
      table('Elements', ['number', 'result', 'machine', hasLines ? 'line' : ''], task.elements.map((e) => [e.n, elementCells(task, e)])),
      task.elements.length < task.matching && el('button', { type: 'button', class: 'more', onclick: more }, `${task.elements.length} of ${task.matching} are shown, failures first: more`))
  }
}
