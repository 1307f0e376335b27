// What the page is made of. Data only ever becomes text here, never HTML.

const hidden = /[\p{Cc}\p{Cf}\u2028\u2029]/gu

// plain shows characters that would hide, or turn the direction of writing.
export const plain = (value) => String(value).replace(hidden, (c) => `\\u${c.codePointAt(0).toString(16).padStart(4, '0')}`)

// say puts text into an element, if it is another than before.
export function say(node, value) {
  if (node.hbSaid !== value) node.textContent = plain(value ?? '')
  node.hbSaid = value
  return node
}

// el makes an element with attributes and children; a string becomes text.
export function el(tag, attributes = {}, ...children) {
  const node = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes)) {
    if (name === 'on') for (const [event, does] of Object.entries(value)) node.addEventListener(event, does)
    else if (value !== undefined && value !== false) node.setAttribute(name, value === true ? '' : value)
  }
  node.append(...children.filter((c) => c !== undefined && c !== '').map((c) => (c instanceof Node ? c : plain(c))))
  return node
}

// set gives an attribute, or takes it away.
export function set(node, name, value) {
  if (value === undefined || value === false) node.removeAttribute(name)
  else if (node.getAttribute(name) !== String(value)) node.setAttribute(name, value)
}

// rows makes the children of a list those of the items. One that stays is kept, with its
// focus; make gives a new one, and how to bring it up to date.
export function rows(list, items, key, make) {
  const wanted = new Set(items.map(key))
  const kept = new Map()
  for (const row of [...list.children]) {
    if (wanted.has(row.hbKey)) kept.set(row.hbKey, row)
    else row.remove()
  }
  let next = list.firstElementChild
  for (const item of items) {
    let row = kept.get(key(item))
    if (!row) {
      const [node, update] = make(item)
      row = Object.assign(node, { hbKey: key(item), hbUpdate: update })
    }
    row.hbUpdate(item)
    if (row === next) next = next.nextElementSibling
    else list.insertBefore(row, next)
  }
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
    parts.push(plain(text.slice(end, found.index)), el('a', { href: `#task=${of ?? bare}`, class: bare ? 'in id' : 'in' }, name ?? bare))
    end = found.index + all.length
  }
  return [...parts, plain(text.slice(end))]
}
