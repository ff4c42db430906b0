// Signing in, refreshing, and the change between views.
import {ensemblePage, otherConsoles, rememberConsoles} from './ensemble.js';
import {$, choice, dialog, field, make, present, query, remark, text} from './parts.js';
import {recipesPage} from './recipes.js';
import {account, ask} from './requests.js';
import {sessionsPage} from './sessions.js';
import {treePage} from './tree.js';

// By the name of the route that feeds them. `draw(answer, asked)` makes the content, `tools(asked)` the fields of the
// search form, `complete(asked)` adds defaults, and `isImpatient(answer)` brings the next refresh forward.
const views = {ensemble: ensemblePage, node: treePage, sessions: sessionsPage, recipes: recipesPage, __proto__: null};
let timer, serial = 0, quickRefreshes = 0;

function place() {
  const [name, ...rest] = location.hash.slice(1).split('?');
  const [view, asked] = [name in views ? name : 'ensemble', Object.fromEntries(new URLSearchParams(rest.join('?')))];
  return [view, views[view].complete?.(asked) ?? asked];
}

// Keeps the focus, and how far the data is scrolled.
function draw(parts) {
  const controls = () => [...document.querySelectorAll('main a, main button')];
  const [focused, scrolled] = [controls().indexOf(document.activeElement), $('pre')?.scrollTop];
  $('main').replaceChildren(...present(parts));
  controls()[focused]?.focus({preventScroll: true});
  $('pre')?.scrollTo(0, scrolled ?? 0);
}

// Nothing moves while somebody selects text, clicks or types in the content, and a hidden page asks for nothing.
const isUserBusy = () => document.hidden || $('main:active, main :is(input, textarea, select):focus') || $('dialog').open ||
  !getSelection().isCollapsed;

async function refresh({isPeriodic} = {}) {
  clearTimeout(timer);
  const [turn, [name, asked], start] = [++serial, place(), performance.now()];
  const answer = await ask(name, asked).catch(error => ({error}));
  if (turn !== serial) return;
  quickRefreshes = !answer.error && views[name].isImpatient?.(answer) ? quickRefreshes + 1 : 0;
  // An open page must not keep the server searching all the time.
  const pause = answer.error ? 2000 : Math.min(10e3, Math.max(2000, 10 * (performance.now() - start)));
  timer = setTimeout(tick, quickRefreshes > 0 && quickRefreshes < 10 ? 400 : pause);
  if (isPeriodic && (isUserBusy() || $('#problem:active'))) return;
  $('#problem').replaceChildren(...present([answer.error?.message, answer.error?.isSilence && otherConsoles()]));
  $('main').classList.toggle('stale', Boolean(answer.error));
  if (answer.error?.isSilence) return;
  if (!answer.error) $('#you').replaceChildren(text(answer.you.join(', ')));
  draw(answer.error ? [] : views[name].draw(answer, asked));
}

function tick() {
  if (isUserBusy()) timer = setTimeout(tick, 300); else refresh({isPeriodic: true});
}

function search(name, asked) {
  const fields = views[name].tools?.(asked);
  const form = make('form.bar', fields, make('button', 'Go'));
  form.onchange = event => event.target.matches('select') && form.requestSubmit();
  // A search follows the typing. The form stays, and with it the caret.
  form.oninput = ({target}) => {
    if (target.type !== 'search') return;
    clearTimeout(timer);
    serial++;
    history.replaceState(null, '', `#${name}?${query({...place()[1], after: null, [target.name]: target.value})}`);
    timer = setTimeout(refresh, 250);
  };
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
  const focused = $('#tools :focus')?.name;
  $('#tools').replaceChildren(...search(name, asked));
  if (focused) $('#tools form')?.elements[focused]?.focus();
  $('#problem').textContent = '';
  draw([]);
  refresh();
}

function become(proof) {
  account.credential = proof;
  $('#sign').textContent = proof ? 'Sign out' : 'Sign in';
  $('#you').replaceChildren();
  enter();
}

$('#sign').onclick = () => account.credential ? become(null) : dialog('Sign in', 'Continue', [
  make('label', 'Scheme', choice('scheme', {digest: 'digest', sasl: 'sasl'})),
  field('User', 'user', {required: true, autocomplete: 'username', autocapitalize: 'off'}),
  field('Password', 'password', {type: 'password', autocomplete: 'current-password'}),
  remark('With digest, any user and password make an identity, as for every client. An invented one can change ' +
    'the nodes that are open to everybody. It opens no closed node and ends no session.'),
  !isSecureContext && make('p.bad', 'This connection is not encrypted: others on the network can read the password.'),
], async value => {
  const proof = `${value('scheme')} ${value('user')}:${value('password')}`;
  await ask('ensemble', {}, null, proof);
  become(proof);
});
$('dialog').onclose = () => $('dialog').open || $('dialog').replaceChildren();
addEventListener('refresh', refresh);
addEventListener('hashchange', enter);
enter();
// Every view links to the other consoles. The first request makes the server ask for them; `refresh` reports failures.
for (const delay of [0, 1500]) setTimeout(() => ask('ensemble', {}).then(rememberConsoles, () => null), delay);
