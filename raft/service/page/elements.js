// Creates and changes elements. What a cluster sends always becomes text here, never HTML.

const SVG = 'http://www.w3.org/2000/svg';

function filled(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) set(element, name, value);
  element.append(...children);
  return element;
}

export function html(tag, attributes = {}, ...children) {
  return filled(document.createElement(tag), attributes, children);
}

export function svg(tag, attributes = {}, ...children) {
  return filled(document.createElementNS(SVG, tag), attributes, children);
}

export function byId(id) {
  return document.getElementById(id);
}

export function download(name, text, type) {
  const link = html('a', { href: URL.createObjectURL(new Blob([text], { type })), download: name });
  link.click();
  URL.revokeObjectURL(link.href);
}

// For text that changes often: what stands below it must not jump up and down.
export function keepHeight(element) {
  let width = innerWidth;
  new ResizeObserver(([{ contentRect }]) => { element.style.minHeight = `min(${contentRect.height}px, 10em)`; }).observe(element);
  addEventListener('resize', () => {
    if (width !== innerWidth) element.style.minHeight = '';
    width = innerWidth;
  });
}

// These functions leave an element alone if nothing changes: then the browser has nothing to draw.

// `undefined`, `null` and `false` remove the attribute.
export function set(element, name, value) {
  if (value === undefined || value === null || value === false) {
    if (element.hasAttribute(name)) element.removeAttribute(name);
  } else {
    const text = value === true ? '' : String(value);
    if (element.getAttribute(name) !== text) element.setAttribute(name, text);
  }
}

export function setText(element, text) {
  if (element.textContent === text) return;
  const only = element.firstChild === element.lastChild && element.firstChild;
  if (only?.nodeType === Node.TEXT_NODE) only.data = text;
  else element.textContent = text;
}

export function show(element, visible) {
  if (element.hidden === visible) element.hidden = !visible;
}

// Keeps one element for each key: makes the missing ones, and removes those that are not needed.
export function keep(elements, keys, make) {
  const wanted = new Set(keys);
  for (const [key, element] of elements) {
    if (wanted.has(key)) continue;
    element.remove();
    elements.delete(key);
  }
  for (const key of wanted) {
    if (!elements.has(key)) elements.set(key, make(key));
  }
}

// Gives `parent` these children. The browser lays out again whatever is inserted, so those that stay
// must not be touched.
export function arrangeChildren(parent, children) {
  const wanted = new Set(children);
  for (const child of [...parent.children]) {
    if (!wanted.has(child)) child.remove();
  }
  let next = parent.firstElementChild;
  for (const child of children) {
    if (child === next) next = next.nextElementSibling;
    else parent.insertBefore(child, next);
  }
}
