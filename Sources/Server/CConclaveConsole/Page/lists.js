// Lists that the server searches, sorts and pages.
import {choice, count, link, make, searchField, set, text} from './parts.js';

export const findField = (asked, title) => set(searchField(asked, 'find', title), {type: 'search', maxLength: 200});

// `orders` names each order of the server, ascending and descending. A phone shows no table heads to click on.
export function sortChoice(asked, orders) {
  const options = Object.entries(orders).flatMap(([order, [up, down]]) => [[order, up], ['-' + order, down]]);
  return set(choice('sort', Object.fromEntries(options)), {value: asked.sort});
}

export function sortingHead(view, asked, title, order) {
  const head = link(view, {...asked, after: null, sort: asked.sort === order ? '-' + order : order}, title);
  head.dataset.arrow = asked.sort === order ? '↑' : asked.sort === '-' + order ? '↓' : '';
  return head;
}

export const listPosition = (view, asked, {matches, skipped, after}, shown) => make('p.bar.position',
  make('span.soft', shown > 0 ? `${count(skipped + 1)} to ${count(skipped + shown)} of ${count(matches)}` :
    matches > 0 ? 'This page is empty now.' : asked.find ? ['Nothing matches “', text(asked.find), '”.'] : 'There are none.'),
  asked.after != null && link(view, {...asked, after: null}, 'First page'),
  after != null && link(view, {...asked, after}, 'Next page'));
