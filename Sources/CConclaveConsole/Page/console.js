// MARK: What views are made of. Strings only ever become text nodes.

const $ = selector => document.querySelector(selector);
const present = parts => parts.flat(Infinity).filter(part => part != null && part !== false);
function make(name, ...children) {
  const [tag, ...classes] = name.split('.');
  const element = document.createElement(tag);
  element.classList.add(...classes);
  element.append(...present(children));
  return element;
}
const set = Object.assign;
const query = values => new URLSearchParams(Object.entries(values).filter(([, value]) => value != null && value !== ''));
const link = (view, values, ...children) => set(make('a', children), {href: `#${view}?${query(values)}`});
const button = (title, onclick) => set(make('button', title), {type: 'button', onclick});
const card = (title, ...children) => make('section', make('h2', title), children);
const tag = (title, tone) => make('span.tag.' + tone, title);
const remark = (...children) => make('p.soft', children);
const code = value => value == null ? null : make('code', value);

// Users' text. What cannot be seen, or would turn the text around, is spelled out.
const spelled = mark => `\\u{${mark.codePointAt(0).toString(16)}}`;
const visible = (value, kept = '') =>
  value.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, mark => kept.includes(mark) ? mark : spelled(mark));
const text = value => make('bdi', visible(String(value)));

const bytesOf = row => Uint8Array.from(atob(row.data ?? ''), character => character.charCodeAt(0));
// Null if it is not UTF-8. Data that was cut may end within a character.
function decode(bytes, isCut) {
  try {
    return new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(bytes, {stream: isCut});
  } catch {
    return null;
  }
}
const hex = bytes => Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join(' ');
function preview(row) {
  if (row.closed) return tag('closed to you', 'soft');
  const bytes = bytesOf(row).slice(...row.shown ?? []);
  const isCut = bytesOf(row).length < row.size;
  const whole = [...decode(bytes, isCut)?.replace(/\r?\n\s*/g, ' ↵ ') ?? hex(bytes)];
  return whole.length ? text(whole.slice(0, 120).join('') + (isCut || whole.length > 120 ? '…' : '')) : null;
}

const count = number => number?.toLocaleString('en', {maximumFractionDigits: 2});
const counted = (number, thing) => `${count(number)} ${thing}${number === 1 ? '' : 's'}`;
function size(bytes) {
  const power = Math.min(3, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${(bytes / 1024 ** power).toFixed(power ? 1 : 0)} ${['B', 'KiB', 'MiB', 'GiB'][power]}`;
}
function span(milliseconds) {
  if (!Number.isFinite(milliseconds)) return null;
  const [seconds, minutes, hours] = [1e3, 6e4, 36e5].map(unit => Math.floor(milliseconds / unit));
  if (seconds < 1) return `${count(Number(Math.max(0, milliseconds).toPrecision(2)))} ms`;
  if (minutes < 1) return `${seconds} s`;
  if (hours < 1) return `${minutes} min ${seconds % 60} s`;
  return hours < 24 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}
// Swedish dates are those of ISO 8601.
const date = time => time ? new Date(time).toLocaleString('sv') : null;

function table(titles, rows) {
  const cell = (content, index) => {
    const element = make('td', content);
    element.dataset.title = titles[index];
    return element;
  };
  return rows.length > 0 && make('table', make('thead', make('tr', titles.map(title => make('th', title)))),
    make('tbody', rows.map(row => make('tr', row.map(cell)))));
}
const facts = pairs => make('dl', Object.entries(pairs).filter(([, value]) => present([value]).length)
  .map(([title, value]) => [make('dt', title), make('dd', value)]));
const pages = (view, asked, next) => (asked.from != null || next != null) && make('p.bar',
  asked.from != null && link(view, {...asked, from: null}, 'First page'),
  next != null && link(view, {...asked, from: next}, 'Next page'));
const sessionLink = id => id && link('sessions', {id}, code(id));

function curve(values) {
  const [box, line] = ['svg', 'polyline'].map(name => document.createElementNS('http://www.w3.org/2000/svg', name));
  const [top, step] = [Math.max(1, ...values), 100 / Math.max(1, values.length - 1)];
  box.setAttribute('viewBox', '0 0 100 20');
  box.setAttribute('preserveAspectRatio', 'none');
  line.setAttribute('points', values.map((value, index) => `${index * step},${19 - 18 * value / top}`).join(' '));
  box.append(line);
  return box;
}

const field = (title, name, more = {}, kind = 'input') => make('label', title, set(make(kind), {name}, more));
const choice = (name, options) => set(make('select',
  Object.entries(options).map(([value, title]) => set(make('option', title), {value}))), {name, ariaLabel: name});

// Stays open and shows the reason if the action fails.
function dialog(title, verb, content, action) {
  const [problem, submit] = [set(make('p'), {role: 'alert'}), make('button', verb)];
  const form = make('form', make('h2', title), content, problem,
    make('div.bar', submit, button('Cancel', () => $('dialog').close())));
  form.onsubmit = async event => {
    event.preventDefault();
    submit.disabled = true;
    try {
      await action(name => form.elements[name].value);
      $('dialog').close();
      refresh();
    } catch (error) {
      problem.textContent = error.message;
    }
    submit.disabled = false;
  };
  $('dialog').replaceChildren(form);
  $('dialog').showModal();
}

// MARK: The ensemble, the tree and the sessions.

const tones = {
  leader: 'good', standalone: 'good', leading: 'good', follower: 'calm', observer: 'calm', following: 'calm',
  looking: 'wait', 'catching up': 'wait', 'read-only': 'wait', unknown: 'soft', __proto__: null,
};
let samples = [];

function ensembleView(state) {
  samples = [...samples.filter(old => old.uptime < state.uptime && old.now > state.now - 120e3), state];
  const tile = (title, value, more) => make('section', make('span.soft', title), make('b', value), more);
  const rate = (title, key) => {
    const rates = samples.slice(1).map((next, index) =>
      Math.max(0, Math.round((next[key] - samples[index][key]) * 1e3 / (next.uptime - samples[index].uptime))));
    return tile(title, count(rates.at(-1)) ?? '…', curve(rates.length === 1 ? [...rates, ...rates] : rates));
  };
  const leader = ['leader', 'follower', 'observer'].includes(state.role) &&
    state.members.find(member => member.role === 'leader');
  return [
    make('div',
      state.role === 'standalone' ? make('h1', 'This server stands alone') :
        leader ? make('h1', `Server ${leader.id} leads`) : make('h1.bad', 'This server has no leader'),
      remark(`Conclave ${state.release}, up for ${span(state.uptime)}` + (state.history ? `, history ${state.history}` : ""))),
    card('Servers',
      table(['Server', 'Role', 'Zxid', 'Behind', 'Connections', 'Queued', 'Latency'], state.members.map(member => [
        [make('b', member.id), ' ', text(member.host ?? ''), member.isThis && make('span.soft', ' this server')],
        tag(member.role, tones[member.role] ?? 'bad'), code(member.zxid),
        member.behind > 0 ? make('b.wait', count(member.behind)) : count(member.behind),
        count(member.connections), count(member.outstanding), span(member.latency),
      ])),
      state.members.some(member => member.role === 'unknown') &&
        remark('Not every server could be asked from here yet. The console of the leader knows all followers.')),
    make('div.tiles', rate('Reads/s here', 'reads'), rate('Transactions/s', 'transactions'),
      tile('Sessions', count(state.sessions)), tile('Watches here', count(state.watches)),
      tile('Nodes', count(state.nodes)), tile('Data', size(state.bytes))),
    make('div.cards',
      card('Latency here', remark('Over the last one to two minutes.'),
        table(['', 'Median', '99 %', '99.9 %'], state.latencies.filter(row => row.microseconds[0] != null)
          .map(row => [text(row.name), ...row.microseconds.map(time => span(time / 1e3))]))),
      state.events.length > 0 && timeLine(state)),
  ];
}

function timeLine({events, now}) {
  const stages = events.map((event, index) =>
    ({...event, tone: tones[event.kind] ?? 'bad', lasted: (events[index + 1]?.time ?? now) - event.time}));
  const band = stages.slice(-60).map(stage => {
    const piece = set(make('span.' + stage.tone), {title: stage.text});
    piece.style.flexGrow = Math.max(1, stage.lasted);
    return piece;
  });
  return card('Elections', make('div.band', band), table(['Time', '', 'For'], stages.reverse().map(stage =>
    [make('span.soft', date(stage.time)), make('span.' + stage.tone, text(stage.text)), span(stage.lasted)])));
}

const below = (path, name) => (path === '/' ? '' : path) + '/' + name;
const rights = {c: 'create', d: 'delete', r: 'read', w: 'write', a: 'admin'};

function nodeView(node, asked) {
  const names = node.path.split('/').filter(Boolean);
  const bytes = bytesOf(node);
  const isCut = bytes.length < node.size;
  const content = decode(bytes, isCut);
  // A text area would change carriage returns, and hide other control characters.
  const isEditable = !isCut && content != null && !/[^\P{Cc}\n\t]/u.test(content);
  const actions = present(nodeActions(node, isEditable ? content : null, '/' + names.slice(0, -1).join('/')));
  return [
    make('h1', link('node', {}, 'root'), names.map((name, index) =>
      [' / ', link('node', {path: '/' + names.slice(0, index + 1).join('/')}, text(name))])),
    actions.length > 0 && make('div.bar', actions),
    node.size > 0 && card(`Data, ${size(node.size)}`, make('pre', content == null ? hex(bytes) : visible(content, '\n\t')),
      isCut && remark(`These are the first ${size(bytes.length)}.`)),
    node.children > 0 && card(`Children, ${count(node.children)}`,
      table(['Name', 'Data', 'Children', 'Changed'], node.rows.map(row => [
        [link('node', {path: below(node.path, row.name)}, text(row.name)), row.session && [' ', tag('ephemeral', 'soft')]],
        preview(row), row.children ? count(row.children) : null, date(row.changed),
      ])), pages('node', asked, node.next)),
    make('div.cards',
      card('Node', facts({
        Created: [date(node.created), ' ', code(node.czxid)], Changed: [date(node.changed), ' ', code(node.mzxid)],
        Version: node.version, Size: size(node.size), Session: sessionLink(node.session),
      })),
      card('Access list', table(['Who', 'May'], node.acl.map(entry =>
        [text(`${entry.scheme}:${entry.id}`), text([...entry.permissions].map(letter => rights[letter]).join(', '))])),
        node.aclCount > node.acl.length && remark(`And ${count(node.aclCount - node.acl.length)} more.`))),
  ];
}

function nodeActions({path, version, ...node}, content, parent) {
  const data = value => field('Data', 'data', {value, rows: 10, spellcheck: false}, 'textarea');
  return [
    node.mayWrite && content != null && button('Edit data', () =>
      dialog(['Edit ', text(path)], 'Save', data(content), value => ask('set', {path, version}, value('data')))),
    node.mayCreate && button('New child', () => dialog(['New child of ', text(path)], 'Create',
      [field('Name', 'child', {required: true, pattern: '[^\\/]+'}), data(''), remark('It gets the access list of its parent.')],
      value => ask('create', {path: below(path, value('child'))}, value('data')))),
    node.mayDelete && node.children === 0 && button('Delete', () => dialog(['Delete ', text(path), '?'], 'Delete node',
      remark(node.session ? 'A session owns it. Its client may go on as if it held what the node stands for.' :
        'This cannot be undone.'),
      async () => {
        await ask('delete', {path, version}, '');
        location.hash = `node?${query({path: parent})}`;
      })),
    node.recipe && link('recipes', {path}, `Show as ${node.recipe}`),
  ];
}

function sessionsView(answer, asked) {
  return [
    make('h1', asked.id ? 'Session' : counted(answer.total, 'session')),
    answer.isCut && remark('There are too many to list them all. Find the others by their id.'),
    make('div.cards', answer.sessions.map(session => card(sessionLink(session.id), facts({
      Client: session.peer ? `${session.peer}, for ${span(answer.now - session.since)}` : 'not connected to this server',
      Identity: session.identities?.map(name => make('div', text(name))),
      Timeout: span(session.timeout), Requests: count(session.requests),
      Owns: [session.nodes.map(path => make('div', link('node', {path}, text(path)))),
        session.hasMore && (asked.id ? 'and more' : link('sessions', {id: session.id}, 'Show more'))],
    })))),
    pages('sessions', asked, answer.next),
  ];
}

// MARK: What recipes do.

const entryLink = (row, content) => row.path ? link('node', {path: row.path}, content) : content;
const longest = (recipe, title) => recipe.longestWait == null ? '' : `, ${title} ${span(recipe.longestWait)}`;

const contenders = verb => (recipe, now) => [
  remark(`${count(recipe.holders)} ${verb}${recipe.holders === 1 ? 's' : ''}, ${count(recipe.waiters)} waiting`,
    longest(recipe, 'the longest for')),
  table(['', 'Who', 'Came', 'Session'], recipe.rows.map(row => [
    tag((row.holds ? verb + 's' : 'waits') + (row.isShared ? ', shared' : ''), row.holds ? 'good' : 'wait'),
    entryLink(row, preview(row) ?? '(no name)'), row.created && `${span(now - row.created)} ago`, sessionLink(row.session),
  ])),
];

function queueRow(row, now) {
  return [
    row.holds ? tag('taken', 'good') : row.due > now ? tag(`due in ${span(row.due - now)}`, 'soft') : tag('waits', 'wait'),
    entryLink(row, preview(row) ?? '(empty)'), span(now - row.created),
    row.claim && preview(row.claim),
  ];
}

function progressRow(row) {
  let report;
  try {
    report = JSON.parse(decode(bytesOf(row)));
  } catch {
    // It is cut, closed or something else, and is shown as it is.
  }
  const name = entryLink(row, text(row.name));
  const tone = new Map([['running', 'calm'], ['finished', 'good'], ['failed', 'bad']]).get(report?.state);
  if (!tone || !Number.isFinite(report.done)) return [null, name, preview(row)];
  const hasTotal = Number.isFinite(report.total) && report.total > 0;
  return [
    tag(report.state, tone), [name, typeof report.text === 'string' && make('div.soft', text(report.text))],
    [hasTotal && set(make('progress'), {max: report.total, value: report.done}), count(report.done),
      hasTotal && ` of ${count(report.total)}`],
  ];
}

const kinds = {
  lock: contenders('hold'), election: contenders('lead'), semaphore: contenders('hold'),
  queue: (recipe, now) => [
    remark(`${counted(recipe.count, 'item')}, ${count(recipe.holders)} taken`, longest(recipe, 'the oldest has waited')),
    table(['', 'Item', 'Age', 'Consumer'], recipe.rows.map(row => queueRow(row, now))),
  ],
  configuration: recipe => [
    remark(`${counted(recipe.count, 'revision')} in the history, the newest first`),
    table(['Version', 'Value', 'Published'], recipe.rows.map(row =>
      [entryLink(row, text(row.name.replace(/^0+(?=.)/, ''))), preview(row), date(row.created)])),
  ],
  progress: recipe => [remark(counted(recipe.count, 'worker')), table(['', 'Worker', 'Done'], recipe.rows.map(progressRow))],
};

function recipesView(answer, asked) {
  return [
    make('h1', 'Recipes'),
    answer.recipes.length === 0 && remark(answer.isSearching ? 'The server looks through its tree…' :
      'Nothing is in use here that you may read. A lock shows while it is held, a queue while it has items.'),
    answer.isCut && remark('There are too many to list them all. The tree leads to the others.'),
    make('div.cards', answer.recipes.map(recipe => {
      const left = recipe.count - recipe.rows.length;
      return card([tag(recipe.kind, 'soft'), ' ', link('node', {path: recipe.path}, text(recipe.path))],
        kinds[recipe.kind](recipe, answer.now),
        left > 0 && make('p', link(asked.path ? 'node' : 'recipes', {path: recipe.folder}, `${count(left)} more`)));
    })),
    pages('recipes', asked, answer.next),
  ];
}

// MARK: Requests, signing in, and the change between views.

const views = {ensemble: ensembleView, node: nodeView, sessions: sessionsView, recipes: recipesView, __proto__: null};
// The credential is kept nowhere else: it goes with the page.
let credential = null;
let timer, serial = 0;

async function ask(what, values, body, proof = credential) {
  const headers = {'X-Conclave': 'console'};
  if (proof) headers.Authorization = String.fromCharCode(...new TextEncoder().encode(proof));
  let answer;
  try {
    const address = `${location.origin}${location.pathname.replace(/\/$/, '')}/${what}?${query(values)}`;
    const method = body == null ? 'GET' : 'POST';
    answer = await (await fetch(address, {method, headers, body, signal: AbortSignal.timeout(15e3)})).json();
  } catch {
    throw set(new Error('The server does not answer.' + (body == null ? '' : ' The outcome is unknown.')), {isSilence: true});
  }
  if (answer.error) throw new Error(answer.error[0].toUpperCase() + answer.error.slice(1) + '.');
  return answer;
}

function place() {
  const [name, ...rest] = location.hash.slice(1).split('?');
  return [name in views ? name : 'ensemble', Object.fromEntries(new URLSearchParams(rest.join('?')))];
}

// Keeps the focus, and how far the data is scrolled.
function draw(parts) {
  const controls = () => [...document.querySelectorAll('main a, main button')];
  const [focused, scrolled] = [controls().indexOf(document.activeElement), $('pre')?.scrollTop];
  $('main').replaceChildren(...present(parts));
  controls()[focused]?.focus({preventScroll: true});
  $('pre')?.scrollTo(0, scrolled ?? 0);
}

async function refresh() {
  clearTimeout(timer);
  const [turn, [name, asked]] = [++serial, place()];
  const answer = await ask(name, asked).catch(error => ({error}));
  if (turn !== serial) return;
  timer = setTimeout(tick, answer.isSearching || name === 'ensemble' && samples.length === 0 ? 400 : 2000);
  $('#problem').textContent = answer.error?.message ?? '';
  $('main').classList.toggle('stale', Boolean(answer.error));
  if (answer.error?.isSilence) return;
  if (!answer.error) $('#you').replaceChildren(text(answer.you.join(', ')));
  draw(answer.error ? [] : views[name](answer, asked));
}

// Nothing moves while somebody selects text or clicks, and a hidden page asks for nothing.
function tick() {
  const isBusy = document.hidden || $('main:active') || $('dialog').open || !getSelection().isCollapsed;
  if (isBusy) timer = setTimeout(tick, 300); else refresh();
}

function search(name, asked) {
  const input = (key, title) => set(make('input'),
    {name: key, placeholder: title, ariaLabel: title, value: asked[key] ?? '', autocapitalize: 'off', spellcheck: false});
  const kind = choice('kind', {'': 'all kinds', ...Object.fromEntries(Object.keys(kinds).map(key => [key, key]))});
  const fields = {
    node: input('path', 'Path'), sessions: input('id', 'Session id'), recipes: [kind, input('under', 'Path prefix')],
  }[name];
  const form = make('form.bar', fields, make('button', 'Go'));
  set(kind, {value: asked.kind ?? '', onchange: () => form.requestSubmit()});
  form.onsubmit = event => {
    event.preventDefault();
    location.hash = `${name}?${query(Object.fromEntries(new FormData(form)))}`;
  };
  return fields ? [form] : [];
}

function enter() {
  const [name, asked] = place();
  for (const tab of $('nav').children) tab.ariaCurrent = tab.hash === '#' + name ? 'page' : null;
  document.title = `${$('nav [aria-current]').textContent} · ${location.host} · Conclave`;
  $('#tools').replaceChildren(...search(name, asked));
  $('#problem').textContent = '';
  draw([]);
  refresh();
}

function become(proof) {
  credential = proof;
  $('#sign').textContent = proof ? 'Sign out' : 'Sign in';
  $('#you').replaceChildren();
  enter();
}

$('#sign').onclick = () => credential ? become(null) : dialog('Sign in', 'Continue', [
  make('label', 'Scheme', choice('scheme', {digest: 'digest', sasl: 'sasl'})),
  field('User', 'user', {required: true, autocomplete: 'username', autocapitalize: 'off'}),
  field('Password', 'password', {type: 'password', autocomplete: 'current-password'}),
  remark('With digest, any password makes an identity. A wrong one opens no closed node.'),
  !isSecureContext && make('p.bad', 'This connection is not encrypted: others on the network can read the password.'),
], async value => {
  const proof = `${value('scheme')} ${value('user')}:${value('password')}`;
  await ask('ensemble', {}, null, proof);
  become(proof);
});
$('dialog').onclose = () => $('dialog').open || $('dialog').replaceChildren();
addEventListener('hashchange', enter);
enter();
