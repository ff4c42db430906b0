// The sessions of the ensemble, and what they hold or wait for.
import {consoleLink} from './ensemble.js';
import {findField, listPosition, sortChoice, sortingHead} from './lists.js';
import {button, card, code, count, counted, date, dialog, facts, link, make, preview, remark} from './parts.js';
import {sessionLink, set, span, table, tag, text, visible} from './parts.js';
import {ask} from './requests.js';

const sessionOrders = {
  id: ['lowest id', 'highest id'], server: ['first server', 'last server'], client: ['address A to Z', 'address Z to A'],
  idle: ['heard last', 'longest silent'], watches: ['fewest watches', 'most watches'], nodes: ['fewest nodes', 'most nodes'],
};
const listingGaps = {
  asking: 'is being asked…',
  brief: 'answers only cons, which has no watches and no last contact.',
  refused: 'does not tell its connections. It needs an admin port that this server can reach, or cons in ' +
    '4lw.commands.whitelist; conclave.wordsFrom applies to both.',
  unreachable: 'does not answer at its client port.',
  notServing: 'serves no clients at the moment.',
  noAddress: 'cannot be asked: no plain client port of it is known here.',
  tooMany: 'has too many connections to ask for. Its own console lists them.',
};

function sessionServer(session, {servers}) {
  if (session.peer) return [session.server && make('b', session.server), session.isHere && make('span.soft', ' here')];
  const haveAllTold = servers.every(server => ['complete', 'brief', 'notServing'].includes(server.state));
  return haveAllTold ? tag('no connection seen', 'wait') : tag('unknown', 'soft');
}

function sessionIdentity(session, {isSuper}) {
  if (!isSuper || !session.peer) return null;
  if (session.identities) return session.identities.map(name => make('div', text(name)));
  const title = `see server ${session.server}`;
  return consoleLink(session.server, title, `#sessions?id=${session.id}`) ?? make('span.soft', title);
}

const lastContact = ({idle, timeout}) => idle != null &&
  make(idle > timeout / 2 ? 'b.wait' : 'span', idle < 1000 ? 'just now' : `${span(idle)} ago`);

// The random part of a contender's name says nothing to a reader.
const withoutGUID = path => path.replace(/(?:_c_)?[0-9a-f]{8}(?:-?[0-9a-f]{4}){4}[0-9a-f]{8}/i, '…');
const ownedNodeLink = node => [
  set(link('node', {path: node.path}, text(withoutGUID(node.path))), {title: visible(node.path)}), ' ',
  make('span.soft', preview(node)),
];

// These are the words that the Recipes view uses for holders.
const holderVerbs = {election: 'leads', schedule: 'on duty', once: 'runs'};
function sessionRoleTag({role, kind, isShared}) {
  const mode = isShared ? ', shared' : '';
  if (role === 'holds') return tag((holderVerbs[kind] ?? 'holds') + mode, 'good');
  return role === 'waits' ? tag(`waits${mode}`, 'wait') : tag(role ? 'stands by' : 'owns', 'soft');
}

// A partitioner has a lock for each share and an agreement has one for each participant, so the lock's path is shown.
const contendedPath = ({kind, path, recipe}) =>
  ['partitioner', 'agreement'].includes(kind) ? path.slice(0, path.lastIndexOf('/')) : recipe;

const ownedNode = node => make('div.owned', sessionRoleTag(node), ' ', !node.role ? ownedNodeLink(node) :
  [link('recipes', {path: node.recipe}, text(contendedPath(node))), ' ', make('span.soft', node.kind)]);

// A client has a name only if it gave one to a recipe whose nodes the user may read.
const clientName = session => text(session.name?.trim() || session.peer || 'Unnamed client');

function confirmSessionEnd(session) {
  dialog(['End the session of ', clientName(session), '?'], 'End it now', [
    make('p', 'Its ephemeral nodes are deleted at once, and its locks and leaderships pass to those who wait.'),
    make('p.notice.bad', make('b', 'This can make two holders. '),
      `A client that is cut off does not hear of it, and trusts its locks for up to ${span(session.timeout)} more. `,
      'Stop its process first, unless fencing tokens protect what it writes.'),
    facts({
      Session: code(session.id), Address: session.peer && text(session.peer), 'Last contact': lastContact(session),
      Nodes: [session.owned.map(ownedNode), session.ownsMore && remark('And more.')],
    }),
    remark('The session of a dead or cut-off client expires by itself, which is safe.'),
  ], async () => {
    await ask('end-session', {id: session.id}, '');
    location.hash = 'sessions';
  });
}

function sessionDetails(answer) {
  const [session] = answer.sessions;
  const unlisted = session.watches - answer.watched.length;
  return [
    make('div', make('h1', clientName(session)), remark('Session ', code(session.id))),
    make('div.bar', answer.onlyReads ? make('span.soft', 'This console only reads (conclave.console).') :
      answer.isSuper ? button('End session', () => confirmSessionEnd(session)) :
        make('span.soft', 'Only the super user sees identities and can end a session.')),
    card('Connection', facts({
      Server: sessionServer(session, answer), Address: session.peer && text(session.peer), Since: date(session.since),
      Identity: sessionIdentity(session, answer), 'Last contact': lastContact(session), Timeout: span(session.timeout),
      Requests: count(session.requests),
    })),
    make('div.cards',
      card('Nodes', session.owned.map(node => [ownedNode(node), node.role && remark(ownedNodeLink(node))]),
        session.ownsMore && remark('And more.'),
        session.owned.length === 0 && remark('No ephemeral node that you may read.')),
      session.watches != null && card(`Watches, ${count(session.watches)}`,
        answer.watched.map(path => make('div', link('node', {path}, text(withoutGUID(path))))),
        unlisted > 0 && remark(session.isHere ? `${count(unlisted)} not listed.` :
          `The console of server ${session.server} lists them.`))),
  ];
}

function sessionTable(answer, asked) {
  const head = (title, order) => sortingHead('sessions', asked, title, order);
  const ifSuper = column => answer.isSuper ? [column] : [];
  return [
    make('div', make('h1', counted(Math.max(answer.total, answer.matches), 'session')),
      !answer.isSuper && remark('Only the super user sees identities and can end a session.'),
      answer.isCut && remark('There are too many to search them all. A whole id finds any of them.')),
    make('section.crowded.sessions', listPosition('sessions', asked, answer, answer.sessions.length), table([
      'Client', head('Nodes', 'nodes'), head('Server', 'server'), head('Address', 'client'), ...ifSuper('Identity'),
      head('Last contact', 'idle'), head('Watches', 'watches'),
    ], answer.sessions.map(session => [
      [make('div', link('sessions', {id: session.id}, make('b', clientName(session)))), sessionLink(session.id)],
      [session.owned.map(ownedNode), session.ownsMore && link('sessions', {id: session.id}, 'Show more')],
      sessionServer(session, answer), session.peer && visible(session.peer),
      ...ifSuper(sessionIdentity(session, answer)), lastContact(session), count(session.watches),
    ])), answer.isCut && /^0x[0-9a-f]+$/i.test(asked.find ?? '') && make('p', 'Look up ', sessionLink(asked.find))),
  ];
}

function sessionsView(answer, asked) {
  const [heading, ...rest] = asked.id ? sessionDetails(answer) : sessionTable(answer, asked);
  const gaps = answer.servers.filter(server => server.state !== 'complete')
    .map(server => make('div', `Server ${server.id} ${listingGaps[server.state]}`));
  return [heading, gaps.length > 0 && make('div.notice.soft', gaps), rest];
}

export const sessionsPage = {
  draw: sessionsView, complete: asked => ({sort: '-nodes', ...asked}),
  tools: asked => asked.id ? null : [findField(asked, 'Name, path, address, identity or id'), sortChoice(asked, sessionOrders)],
  isImpatient: answer => answer.servers.some(server => server.state === 'asking'),
};
