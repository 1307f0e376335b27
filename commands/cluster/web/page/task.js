// The page of one task, or of a list with its lines.

import { ask, follow } from './ask.js'
import { el, linked, say, set } from './dom.js'
import { Output } from './output.js'
import { commands, facts, head, pause, progressBar, progressWords, staleNote, table } from './parts.js'
import { exitWords, mood } from './tasks.js'
import { ago, bytes, clock, span, took } from './words.js'

// Elements is the table of a task's elements. It outlives updates, so that its box keeps the focus.
class Elements {
  constructor(refresh) {
    this.limit = 100
    this.box = el('input', { type: 'search', placeholder: 'filter', 'aria-label': 'Filter by line or machine', on: { input: refresh } })
    this.more = el('button', { type: 'button', class: 'more', on: { click: () => {
      this.limit *= 4
      refresh()
    } } })
    this.title = el('h3')
    this.summary = el('div')
    this.rows = el('div')
    this.node = el('section', { class: 'elements' }, this.summary, this.title, this.box, this.rows, this.more)
  }

  update(task) {
    const lines = task.items !== null, counts = Object.entries(task.counts).filter(([status]) => status !== 'failed').map(([status, n]) => `${n} ${status}`).join(', ')
    const cells = (e) => [
      el('a', { href: `#task=${task.id}.${e.n}` }, String(e.n)), el('span', {}, el('span', { class: `status ${mood(e.status)}` }, e.status), ` ${exitWords(e.exit)}`),
      e.node, el('bdi', { class: 'command' }, e.item ?? e.step ?? ''),
    ]
    const unseen = !lines || task.elements.every((e) => e.item !== null) ? '' : task.item_lost ?? 'Only its submitter and administrators see the lines.'
    say(this.title, lines ? 'Lines' : 'Elements')
    this.summary.replaceChildren(progressBar(task.progress), el('p', {}, progressWords(task.progress), el('small', {}, counts && `, ${counts}`)))
    this.rows.replaceChildren(el('p', { class: 'note' }, unseen), table('Elements', ['number', 'result', 'machine', lines ? 'line' : ''], task.elements.map(cells)))
    say(this.more, `${task.elements.length} of ${task.matching} are shown, failures first: more`)
    set(this.more, 'hidden', task.elements.length >= task.matching)
  }
}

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
    el('pre', { class: 'command', tabindex: 0, 'aria-label': 'Command' }, task.command),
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
  ].filter(Boolean)
}

// showOutput follows the output of a task. If its member sends none, the record has the end of it.
async function showOutput(output, id, signal, look) {
  await follow('output', { id }, signal, (line) => output.take(line))
  const { result, attempts } = await look()
  if (output.empty && result && result.stdout_tail + result.stderr_tail) {
    output.add([['stdout', result.stdout_tail], ['stderr', result.stderr_tail]])
    if (result.tail_truncated) output.note(`This is only the end, from the task's record: ${attempts.at(-1)?.node ?? 'its member'} is down, or has deleted the rest.`)
  }
  if (output.empty) output.add([['note', 'It has printed nothing.']])
}

// showTask keeps the page up to date until the task has ended, or until the signal.
export async function showTask(dialog, id, signal) {
  const output = new Output(), top = el('div', { class: 'summary' }), bottom = el('div')
  let shown = '', asked = 0, title = dialog.firstChild
  const elements = new Elements(() => look().catch((error) => say(elements.rows, error.message)))
  const look = async () => {
    const mine = ++asked, task = await ask('task', { id, find: elements.box.value, limit: elements.limit })
    if (signal.aborted || mine !== asked) return task
    const state = JSON.stringify([task.status, task.attempts.length, task.waiting, task.advice, task.stale])
    if (state !== shown) {
      const next = head(task.schedule ?? task.name, task.status, mood(task.status))
      title.replaceWith(next)
      title = next
      top.replaceChildren(...summary(task))
    }
    shown = state
    if (task.progress) elements.update(task)
    if (task.progress && !elements.node.isConnected) bottom.replaceChildren(elements.node)
    return task
  }
  dialog.append(top, bottom)
  let task = await look()
  if (!task.progress && !signal.aborted) {
    bottom.replaceChildren(el('section', { class: 'output' }, el('h3', {}, 'Output'), output.cut, output.node))
    showOutput(output, id, signal, look).catch((error) => signal.aborted || output.add([['note', error.message]]))
  }
  while (!signal.aborted && !task.ended) {
    await pause(2)
    if (!signal.aborted) task = await look()
  }
}
