// How the page is drawn. Its parts describe themselves with el, and patch changes only what differs
// from the document. That keeps the focus, selected text, typed text and scroll positions.
// Data only ever becomes text here, never HTML.

const hidden = /[\p{Cc}\p{Cf}\u2028\u2029]/gu

// plain shows characters that would hide, or turn the direction of writing.
export const plain = (value) => String(value).replace(hidden, (c) => `\\u${c.codePointAt(0).toString(16).padStart(4, '0')}`)

// el describes an element. A child is another description, text, or a node that draws itself.
//
// Of the attributes, key identifies the element among its siblings, where otherwise its position
// does. style is an object of properties, and a function is a handler, such as onclick.
export const el = (tag, attributes = {}, ...children) => ({ tag, attributes, children })

const isAbsent = (value) => value === undefined || value === null || value === false

// patch makes the children of an element match their descriptions. An absent or empty child keeps
// its position, so that its siblings stay the same nodes when it comes or goes.
export function patch(parent, children) {
  const existing = new Map([...parent.childNodes].map((node) => [node.hbKey, node]))
  const uses = new Map()
  const nodes = []
  for (const [position, child] of children.entries()) {
    if (isAbsent(child) || child === '') continue
    if (child instanceof Node) {
      nodes.push(child)
      continue
    }
    const name = `${child.tag} ${child.attributes?.key ?? position}`
    uses.set(name, (uses.get(name) ?? 0) + 1)
    const key = `${uses.get(name)} ${name}`
    const node = existing.get(key) ?? create(child.tag, key)
    if (child.tag) {
      setAttributes(node, child.attributes)
      patch(node, child.children)
    } else {
      setText(node, plain(child))
    }
    nodes.push(node)
  }
  arrange(parent, nodes)
}

// create returns an empty element, or empty text if there is no tag.
function create(tag, key) {
  let node
  if (!tag) node = document.createTextNode('')
  else if (tag === 'svg' || tag === 'path') node = document.createElementNS('http://www.w3.org/2000/svg', tag)
  else node = document.createElement(tag)
  node.hbKey = key
  return node
}

function setAttributes(node, attributes) {
  const before = node.hbAttributes ?? {}
  for (const name of Object.keys({ ...before, ...attributes })) {
    const value = attributes[name]
    if (name === 'key' || value === before[name]) continue
    if (name === 'style') Object.assign(node.style, value)
    else if (name.startsWith('on')) node[name] = value
    else if (isAbsent(value)) node.removeAttribute(name)
    else node.setAttribute(name, value === true ? '' : value)
  }
  node.hbAttributes = attributes
}

// setText replaces only the part of a text that differs, so that a selection in the rest stays.
function setText(node, text) {
  const old = node.data
  if (old === text) return
  const shorter = Math.min(old.length, text.length)
  let head = 0
  while (head < shorter && old[head] === text[head]) head++
  let tail = 0
  while (head + tail < shorter && old.at(-1 - tail) === text.at(-1 - tail)) tail++
  node.replaceData(head, old.length - head - tail, text.slice(head, text.length - tail))
}

// heldAmong returns the nodes that have the focus or a part of the selection.
function heldAmong(nodes) {
  const selection = getSelection()
  const range = selection.rangeCount > 0 ? selection.getRangeAt(0) : null
  const isSelected = (node) => range && !range.collapsed && range.intersectsNode(node)
  return new Set(nodes.filter((node) => node.contains(document.activeElement) || isSelected(node)))
}

// arrange makes nodes the children of parent. It never moves a child that the user holds, because
// that would drop the focus or the selection. It moves the others around that child instead.
function arrange(parent, nodes) {
  const before = [...parent.childNodes]
  if (before.length === nodes.length && before.every((node, i) => node === nodes[i])) return
  const held = heldAmong(before)
  if (held.size > 0 && parent.matches('tbody')) nodes = inFormerOrder(nodes, before)
  if (held.size > 0 && parent.matches('tbody, .rows')) nodes = withHeldRows(nodes, before, held)
  const wanted = new Set(nodes)
  for (const node of before) {
    if (!wanted.has(node)) node.remove()
  }
  let next = parent.firstChild
  for (const node of nodes) {
    if (node === next || held.has(node)) next = node.nextSibling
    else parent.insertBefore(node, next)
  }
}

// inFormerOrder returns the rows of a table with those that stay in their former order, so that
// the Tab key visits each of them once.
function inFormerOrder(rows, before) {
  const wanted = new Set(rows)
  const staying = before.filter((row) => wanted.has(row)).values()
  return rows.map((row) => (row.parentNode ? staying.next().value : row))
}

// withHeldRows adds the rows that have left a list while the user holds them. They get no more
// updates, and are marked as gone.
function withHeldRows(rows, before, held) {
  const all = [...rows]
  const wanted = new Set(rows)
  let successor = null
  for (const row of before.toReversed()) {
    if (wanted.has(row)) {
      successor = row
    } else if (held.has(row)) {
      setAttributes(row, { ...row.hbAttributes, 'data-gone': true })
      all.splice(successor ? all.indexOf(successor) : all.length, 0, row)
      successor = row
    }
  }
  return all
}

const taskID = '[0-9a-v]{26}(?:\\.\\d+)?'
const quoted = /"(?:[^"\\]|\\.)*"/.source
const named = new RegExp(`(${quoted}|\\S+) \\((${taskID})\\)|\\b(${taskID})\\b`, 'g')

// linked gives text in which tasks are links: "NAME (ID)" by its first
// word or quoted name, other IDs as they are, since they belong to commands.
export function linked(text) {
  const parts = []
  let end = 0
  for (const found of String(text).matchAll(named)) {
    const [all, name, of, bare] = found
    parts.push(text.slice(end, found.index), el('a', { href: `#task=${of ?? bare}`, class: bare ? 'in id' : 'in' }, name ?? bare))
    end = found.index + all.length
  }
  return [...parts, text.slice(end)]
}
