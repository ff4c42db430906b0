// The sessions of the ensemble, and what they hold.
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
const ownedNodes = session => session.nodes.map((path, index) => make('div',
  set(link('node', {path}, text(withoutGUID(path))), {title: visible(path)}), ' ',
  make('span.soft', preview(session.previews[index]))));

function confirmSessionEnd(session) {
  dialog(['End session ', code(session.id), '?'], 'End it now', [
    make('p', 'Its ephemeral nodes are deleted at once, and its locks and leaderships pass to those who wait.'),
    make('p.notice.bad', make('b', 'This can make two holders. '),
      `A client that is cut off does not hear of it, and trusts its locks for up to ${span(session.timeout)} more. `,
      'Stop its process first, unless fencing tokens protect what it writes.'),
    facts({Client: session.peer && text(session.peer), 'Last contact': lastContact(session), Holds: ownedNodes(session)}),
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
    make('h1', 'Session ', session.id),
    make('div.bar', answer.onlyReads ? make('span.soft', 'This console only reads (conclave.console).') :
      answer.isSuper ? button('End session', () => confirmSessionEnd(session)) :
        make('span.soft', 'Only the super user sees identities and can end a session.')),
    card('Connection', facts({
      Server: sessionServer(session, answer), Client: session.peer && text(session.peer), Since: date(session.since),
      Identity: sessionIdentity(session, answer), 'Last contact': lastContact(session), Timeout: span(session.timeout),
      Requests: count(session.requests),
    })),
    make('div.cards',
      card('Holds', ownedNodes(session), session.hasMore && remark('And more.'),
        session.nodes.length === 0 && remark('No ephemeral node that you may read.')),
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
    make('section.crowded', listPosition('sessions', asked, answer, answer.sessions.length), table([
      head('Session', 'id'), head('Server', 'server'), head('Client', 'client'), ...ifSuper('Identity'),
      head('Last contact', 'idle'), head('Watches', 'watches'), head('Holds', 'nodes'),
    ], answer.sessions.map(session => [
      sessionLink(session.id), sessionServer(session, answer), session.peer && visible(session.peer),
      ...ifSuper(sessionIdentity(session, answer)), lastContact(session), count(session.watches),
      [ownedNodes(session), session.hasMore && link('sessions', {id: session.id}, 'Show more')],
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
  tools: asked => asked.id ? null : [findField(asked, 'Id, address, identity, path or holder'), sortChoice(asked, sessionOrders)],
  isImpatient: answer => answer.servers.some(server => server.state === 'asking'),
};
