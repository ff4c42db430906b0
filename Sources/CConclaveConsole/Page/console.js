// Signing in, refreshing, and the change between views.
import {ensemblePage} from './ensemble.js';
import {$, choice, dialog, field, make, present, query, remark, text} from './parts.js';
import {recipesPage} from './recipes.js';
import {account, ask} from './requests.js';
import {sessionsPage} from './sessions.js';
import {treePage} from './tree.js';

// By the name of the route that feeds them. `draw(answer, asked)` makes the content, `tools(asked)` the fields of the
// search form, and `isImpatient(answer)` brings the next refresh forward.
const views = {ensemble: ensemblePage, node: treePage, sessions: sessionsPage, recipes: recipesPage, __proto__: null};
let timer, serial = 0;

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
  timer = setTimeout(tick, !answer.error && views[name].isImpatient?.(answer) ? 400 : 2000);
  $('#problem').textContent = answer.error?.message ?? '';
  $('main').classList.toggle('stale', Boolean(answer.error));
  if (answer.error?.isSilence) return;
  if (!answer.error) $('#you').replaceChildren(text(answer.you.join(', ')));
  draw(answer.error ? [] : views[name].draw(answer, asked));
}

// Nothing moves while somebody selects text or clicks, and a hidden page asks for nothing.
function tick() {
  const isBusy = document.hidden || $('main:active') || $('dialog').open || !getSelection().isCollapsed;
  if (isBusy) timer = setTimeout(tick, 300); else refresh();
}

function search(name, asked) {
  const fields = views[name].tools?.(asked);
  const form = make('form.bar', fields, make('button', 'Go'));
  form.onchange = event => event.target.matches('select') && form.requestSubmit();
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
  account.credential = proof;
  $('#sign').textContent = proof ? 'Sign out' : 'Sign in';
  $('#you').replaceChildren();
  enter();
}

$('#sign').onclick = () => account.credential ? become(null) : dialog('Sign in', 'Continue', [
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
addEventListener('refresh', refresh);
addEventListener('hashchange', enter);
enter();
