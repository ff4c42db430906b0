// What recipes do.
import {bytesOf, card, choice, count, counted, date, decode, link, make, pages, preview, remark} from './parts.js';
import {searchField, sessionLink, set, span, table, tag, text} from './parts.js';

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

function recipeTools(asked) {
  const kind = choice('kind', {'': 'all kinds', ...Object.fromEntries(Object.keys(kinds).map(key => [key, key]))});
  return [set(kind, {value: asked.kind ?? ''}), searchField(asked, 'under', 'Path prefix')];
}

export const recipesPage = {draw: recipesView, tools: recipeTools, isImpatient: answer => answer.isSearching};
