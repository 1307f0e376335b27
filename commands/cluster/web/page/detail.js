// One member or one task, in front of the page.

import { ask, follow } from './ask.js'
import { chart, draw } from './chart.js'
import { el, linked, plain, rows } from './dom.js'
import { condition } from './members.js'
import { Output } from './output.js'
import { exitWords, mood, showTasks } from './tasks.js'
import { ago, bytes, clock, many, span, took, trip } from './words.js'

const ended = ['succeeded', 'failed', 'timed-out', 'cancelled', 'unknown']

// facts is a list of names and values; a value that says nothing is left out.
function facts(values) {
  const list = el('dl')
  for (const [name, value] of Object.entries(values)) {
    if (value === null || value === undefined || value === '' || value.length === 0) continue
    list.append(el('dt', {}, name), el('dd', {}, ...[value].flat()))
  }
  return list
}

const commands = (lines) => el('ul', { class: 'remedy' }, ...lines.map(([command, what]) => el('li', {}, el('code', {}, command), ` ${what}`)))

function head(title, status, kind) {
  const close = el('button', { type: 'button', class: 'close', 'aria-label': 'Close', on: { click: (e) => e.target.closest('dialog').close() } }, '×')
  return el('header', {}, el('h2', { id: 'detail-title' }, el('bdi', {}, title)), status ? el('span', { class: `status ${kind}` }, status) : '', close)
}

function elements(task) {
  if (!task.elements.length) return ''
  const counts = Object.entries(task.counts).map(([status, n]) => `${n} ${status}`).join(', ')
  return el('section', {}, el('h3', {}, 'Elements'), el('p', {}, counts), el('ul', { class: 'elements' }, ...task.elements.map((e) =>
    el('li', {}, el('a', { href: `#task=${task.id.split('.')[0]}.${e.n}` }, el('span', { class: `status ${mood(e.status)}` }, e.status), ` ${e.n}${e.node ? ` on ${e.node}` : ''} ${exitWords(e.exit)}`)))))
}

const attempt = (a) => el('li', {}, [`${a.n}. on ${a.node}`, a.started && `began ${clock(a.started)}`, a.started && a.ended && `took ${took(a.started, a.ended)}`, exitWords(a.exit), a.signal && `signal ${a.signal}`, a.outcome, a.error].filter(Boolean).join(', '))

function taskPage(task, output) {
  const open = !ended.includes(task.status), first = task.attempts.find((a) => a.started)
  return [
    head(task.schedule ?? task.name, task.status, mood(task.status)),
    el('pre', { class: 'command', tabindex: 0, 'aria-label': 'Command' }, task.command),
    facts({
      schedule: task.schedule, waits: task.waiting && linked(task.waiting), why: task.reason, error: task.result?.error,
      submitted: task.submitted && `${clock(task.submitted)}, ${ago(task.submitted)}${task.by ? `, by ${task.by}` : ''}`,
      [open ? 'runs for' : 'took']: first && took(first.started, task.ended),
      exit: task.exit === null ? '' : String(task.exit), on: task.attempts.at(-1)?.node ?? task.on,
      'CPU time': task.elements.length ? '' : task.result && span(task.result.cpu_seconds), memory: task.result?.max_rss_bytes && bytes(task.result.max_rss_bytes),
    }),
    task.attempts.length > 1 ? el('section', {}, el('h3', {}, 'Attempts'), el('ul', { class: 'attempts' }, ...task.attempts.map(attempt))) : '',
    elements(task),
    output ? el('section', { class: 'output' }, el('h3', {}, 'Output'), output.cut, output.node) : '',
    commands(open ? [[`hb task cancel ${task.id}`, 'ends it']] : [[`hb logs ${task.id}`, 'prints all of it'], [`hb task retry ${task.id}`, 'runs it again']]),
  ].filter(Boolean)
}

async function showTask(dialog, id, signal) {
  const output = new Output()
  let shown = ''
  const look = async () => {
    const task = await ask('task', { id })
    if (signal.aborted) return task
    const state = JSON.stringify([task.status, task.attempts.length, task.waiting, task.counts])
    if (state !== shown) dialog.replaceChildren(...taskPage(task, task.elements.length ? null : output))
    shown = state
    return task
  }
  let task = await look()
  if (!task.elements.length) {
    follow('output', { id }, signal, (line) => output.take(line)).then(look).then((last) => {
      if (output.empty && last.result) output.add([['stdout', last.result.stdout_tail], ['stderr', last.result.stderr_tail]]) // its member is gone, or has dropped it
      if (output.empty) output.add([['note', 'It has printed nothing.']])
    }).catch((error) => signal.aborted || output.add([['note', error.message]]))
  }
  while (!signal.aborted && !ended.includes(task.status)) {
    await new Promise((resolve) => setTimeout(resolve, 2000))
    if (!signal.aborted) task = await look()
  }
}

// amount is how much there is of what tasks can reserve.
const amount = (thing, n) => (thing.name === 'mem' ? bytes(n) : n)

async function showMember(dialog, id, signal, seen) {
  const m = seen.look?.members.find((one) => one.id === id)
  if (!m) throw new Error('There is no such member any more.')
  const load = seen.load.members.find((one) => one.id === id), graph = chart()
  if (load) draw(graph, load.stress, 1000)
  const tasks = el('section', {}, el('h3', {}, 'Its newest tasks'), el('ul', { class: 'rows' }), el('p', { class: 'none', hidden: true }))
  dialog.replaceChildren(
    head(m.name, m.status, { alive: '', left: '' }[m.status] ?? 'bad'),
    load?.stress.some((s) => s !== null) ? el('figure', {}, graph, el('figcaption', {}, `Stress in the last hour, at most ${Math.max(0, ...load.stress)} of 1000`)) : '',
    facts({
      state: condition(m), address: m.address, role: m.role, pool: m.pool, 'round trip': trip(m.rtt_seconds), tasks: m.tasks.slots === null ? '' : `${m.tasks.running ?? 0} of ${many(m.tasks.slots, 'slot')}`,
      has: m.has?.map((t) => `${amount(t, t.taken)} of ${amount(t, t.amount)} ${t.name}`).join(', '), tags: Object.entries(m.tags ?? {}).map(([k, v]) => `${k}=${v}`).join(', '),
      version: m.version, [`${m.status} since`]: m.since && clock(m.since), ID: m.id,
    }),
    tasks,
    commands(m.status === 'dead' ? (m.ephemeral ? [] : [[`hb forget ${m.name}`, 'if the machine is gone for good']]) : [[`hb ${m.drained ? 'resume' : 'drain'} ${m.name}`, m.drained ? 'lets new tasks come to it again' : 'keeps new tasks from it'], m.pool ? ['hb doctor', 'there tries its connections to the members'] : [`hb probe ${m.name}`, 'tries all ways to it']]),
  )
  const list = await ask('tasks', { node: m.id, limit: 20 })
  if (!signal.aborted) showTasks(tasks, list, 'here')
}

// openDetail shows what the address names behind its #, and follows it until that changes.
export function openDetail(dialog, seen) {
  let current = new AbortController()
  const route = () => {
    current.abort()
    current = new AbortController()
    const [, kind, id] = location.hash.match(/^#(task|member)=([\w.]+)$/) ?? []
    if (!kind) {
      if (dialog.open) dialog.close()
      return
    }
    dialog.replaceChildren(head(' ', '', ''))
    if (!dialog.open) dialog.showModal()
    dialog.scrollTop = 0
    const { signal } = current
    const show = kind === 'task' ? showTask : showMember
    show(dialog, id, signal, seen).catch((error) => signal.aborted || dialog.replaceChildren(head(plain(error.message), '', ''), el('p', {}, error.hint ?? '')))
  }
  dialog.addEventListener('close', () => {
    current.abort()
    if (/^#\w+=/.test(location.hash)) history.replaceState(null, '', location.pathname)
  })
  dialog.addEventListener('click', (event) => event.target === dialog && dialog.close()) // beside it
  addEventListener('hashchange', route)
  route()
}
