// What views are made of. Strings only ever become text nodes.

export const $ = selector => document.querySelector(selector);
export const present = parts => parts.flat(Infinity).filter(part => part != null && part !== false);
export function make(name, ...children) {
  const [tag, ...classes] = name.split('.');
  const element = document.createElement(tag);
  element.classList.add(...classes);
  element.append(...present(children));
  return element;
}
export const set = Object.assign;
export const query = values => new URLSearchParams(Object.entries(values).filter(([, value]) => value != null && value !== ''));
export const link = (view, values, ...children) => set(make('a', children), {href: `#${view}?${query(values)}`});
export const button = (title, onclick) => set(make('button', title), {type: 'button', onclick});
export const card = (title, ...children) => make('section', make('h2', title), children);
export const tag = (title, tone) => make('span.tag.' + tone, title);
export const remark = (...children) => make('p.soft', children);
export const code = value => value == null ? null : make('code', value);

// Users' text. What cannot be seen, or would turn the text around, is spelled out.
export const spelled = mark => `\\u{${mark.codePointAt(0).toString(16)}}`;
export const visible = (value, kept = '') =>
  value.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, mark => kept.includes(mark) ? mark : spelled(mark));
export const text = value => make('bdi', visible(String(value)));

export const bytesOf = row => Uint8Array.from(atob(row.data ?? ''), character => character.charCodeAt(0));
// Null if it is not UTF-8. Data that was cut may end within a character.
export function decode(bytes, isCut) {
  try {
    return new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(bytes, {stream: isCut});
  } catch {
    return null;
  }
}
export const hex = bytes => Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join(' ');
// Counters are big-endian integers. No text begins with one of these bytes.
export function storedInteger(bytes) {
  if (![4, 8].includes(bytes.length) || ![0, 255].includes(bytes[0])) return null;
  const bits = 8 * bytes.length;
  return `${BigInt.asIntN(bits, BigInt('0x' + hex(bytes).replaceAll(' ', '')))} as a ${bits}-bit integer`;
}
export function preview(row) {
  if (row.closed) return tag('closed to you', 'soft');
  const bytes = bytesOf(row).slice(...row.shown ?? []);
  const isCut = bytesOf(row).length < row.size;
  const whole = [...storedInteger(bytes) ?? decode(bytes, isCut)?.replace(/\r?\n\s*/g, ' ↵ ') ?? hex(bytes)];
  return whole.length ? text(whole.slice(0, 120).join('') + (isCut || whole.length > 120 ? '…' : '')) : null;
}

export const count = number => number?.toLocaleString('en', {maximumFractionDigits: 2});
export const counted = (number, thing) => `${count(number)} ${thing}${number === 1 ? '' : 's'}`;
export function size(bytes) {
  const power = Math.min(3, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${(bytes / 1024 ** power).toFixed(power ? 1 : 0)} ${['B', 'KiB', 'MiB', 'GiB'][power]}`;
}
export function span(milliseconds) {
  if (!Number.isFinite(milliseconds)) return null;
  const [seconds, minutes, hours] = [1e3, 6e4, 36e5].map(unit => Math.floor(milliseconds / unit));
  if (seconds < 1) return `${count(Number(Math.max(0, milliseconds).toPrecision(2)))} ms`;
  if (minutes < 1) return `${seconds} s`;
  if (hours < 1) return `${minutes} min ${seconds % 60} s`;
  return hours < 24 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}
// In the browser's zone. Swedish dates are those of ISO 8601.
export const date = time => !time ? null :
  new Date(time).toLocaleString('sv', {timeZoneName: 'shortOffset'}).replace(/GMT(\+0$)?/, 'UTC');

export function table(titles, rows) {
  const cell = (content, index) => {
    const element = make('td', content);
    element.dataset.title = titles[index]?.textContent ?? titles[index];
    return element;
  };
  return rows.length > 0 && make('table', make('thead', make('tr', titles.map(title => make('th', title)))),
    make('tbody', rows.map(row => make('tr', row.map(cell)))));
}
export const facts = pairs => make('dl', Object.entries(pairs).filter(([, value]) => present([value]).length)
  .map(([title, value]) => [make('dt', title), make('dd', value)]));
export const pages = (view, asked, next) => (asked.from != null || next != null) && make('p.bar',
  asked.from != null && link(view, {...asked, from: null}, 'First page'),
  next != null && link(view, {...asked, from: next}, 'Next page'));
export const sessionLink = id => id && link('sessions', {id}, code(id));

export const field = (title, name, more = {}, kind = 'input') => make('label', title, set(make(kind), {name}, more));
export const choice = (name, options) => set(make('select',
  Object.entries(options).map(([value, title]) => set(make('option', title), {value}))), {name, ariaLabel: name});

export const searchField = (asked, name, title) => set(make('input'),
  {name, placeholder: title, ariaLabel: title, value: asked[name] ?? '', autocapitalize: 'off', spellcheck: false});

// Stays open and shows the reason if the action fails.
export function dialog(title, verb, content, action) {
  const [problem, submit] = [set(make('p'), {role: 'alert'}), make('button.primary', verb)];
  const form = make('form', make('h2', title), content, problem,
    make('div.bar', submit, button('Cancel', () => $('dialog').close())));
  form.onsubmit = async event => {
    event.preventDefault();
    submit.disabled = true;
    try {
      await action(name => form.elements[name].value);
      $('dialog').close();
      dispatchEvent(new Event('refresh'));
    } catch (error) {
      problem.textContent = error.message;
    }
    submit.disabled = false;
  };
  $('dialog').replaceChildren(form);
  $('dialog').showModal();
  // A stray Enter must not confirm.
  if (!form.querySelector('input, textarea, select')) submit.nextSibling.focus({preventScroll: true});
  form.addEventListener('click', event => event.target.closest('a') && $('dialog').close());
}

export const below = (path, name) => (path === '/' ? '' : path) + '/' + name;
