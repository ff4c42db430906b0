// Sessions and what they hold.
import {card, count, counted, facts, link, make, pages, remark, searchField, sessionLink, span, text} from './parts.js';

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

export const sessionsPage = {draw: sessionsView, tools: asked => searchField(asked, 'id', 'Session id')};
