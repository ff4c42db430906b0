// Draws the cards of recipes. What nodes mean is decided by the server (`ConclaveAdmin/Recipes/Cards`).
import {$, card, choice, count, date, facts, link, make, pages, preview, remark, searchField} from './parts.js';
import {sessionLink, set, span, table, tag, text} from './parts.js';
import {recipeButton} from './recipes-actions.js';

function recipeCellContent(cell, now) {
  if (cell.action) return recipeButton(cell);
  if (cell.tone) return tag(text(cell.text), cell.tone);
  if (cell.closed || cell.data != null) return preview(cell) ?? (cell.node ? '(empty)' : null);
  if (cell.time != null) return make('time', date(cell.time));
  if (cell.since != null) return (cell.isBound ? '≤ ' : '') + span((cell.until ?? now) - cell.since);
  if (cell.done == null) return cell.text ? make(cell.text.length > 12 ? 'span' : 'span.whole', text(cell.text)) : null;
  if (!(cell.total > 0)) return count(cell.done);
  return [set(make('progress'), {max: cell.total, value: cell.done}), `${count(cell.done)} of ${count(cell.total)}`];
}

// Null if it is empty.
function recipeCell(cell, now) {
  const content = recipeCellContent(cell, now);
  if (content == null) return sessionLink(cell.session) ?? null;
  if (cell.session) return link('sessions', {id: cell.session}, content);
  if (cell.recipe) return link('recipes', {path: cell.recipe}, content);
  return cell.node ? link('node', {path: cell.node}, content) : content;
}

// Without the columns that are empty.
function recipeTable(titles, cells, now) {
  const rows = cells.map(row => titles.map((_, column) => recipeCell(row[column] ?? {}, now)));
  const isUsed = titles.map((_, column) => rows.some(row => row[column] != null));
  const used = row => row.filter((_, column) => isUsed[column]);
  return table(used(titles), rows.map(used));
}

function recipeBlock(block, recipe, now, isAlone) {
  if (block.doubt) return isAlone && remark(block.doubt);
  if (block.sentence) return make('p.' + block.tone, block.sentence, block.cells.map(cell => [' ', recipeCell(cell, now)]));
  if (block.facts) {
    return facts(Object.fromEntries(Object.entries(block.facts).map(([title, cell]) => [title, recipeCell(cell, now)])));
  }
  const [view, path] = isAlone ? ['node', block.folder ?? recipe.path] : ['recipes', recipe.folder];
  return [
    recipeTable(block.titles, block.rows, now), block.more > 0 && make('p', link(view, {path}, `${count(block.more)} more`)),
  ];
}

const recipeCard = (recipe, now, isAlone) => card(
  [tag(recipe.kind, 'soft'), ' ', isAlone ? text(recipe.path) : link('recipes', {path: recipe.folder}, text(recipe.path))],
  recipe.blocks.map(block => recipeBlock(block, recipe, now, isAlone)),
  isAlone && make('p', link('node', {path: recipe.path}, 'Show its nodes')));

const waitChainCard = chain => card(chain.isDeadlock ? make('span.bad', 'Deadlock') : make('span.wait', 'Chain of waits'),
  recipeTable(['Who', 'Waits for', 'Held by'], chain.links),
  chain.length > chain.links.length && remark(`And ${count(chain.length - chain.links.length)} more.`),
  remark(chain.isDeadlock ? 'These sessions wait for each other. It ends by itself only if a wait times out, or if ' +
    'holder and waiter in one session are independent tasks.' : 'Look at the last holder first.'));

function whyNoRecipes(answer, asked) {
  if (answer.isSearching) return 'The server looks through its tree…';
  return `No recipe that you may read ${asked.under || asked.kind ? 'matches' : 'is in use here'}. ` +
    'A free lock leaves no node. A gate or a plain value is found only by its whole path.';
}

// The server names the kinds with its first answer.
function offerRecipeKinds(kinds, asked) {
  const select = $('#tools [name=kind]');
  if (select.length > 1) return;
  select.append(...kinds.toSorted().map(kind => make('option', kind)));
  select.value = asked.kind ?? '';
}

function recipesView(answer, asked) {
  offerRecipeKinds(answer.kinds ?? [], asked);
  const isAlone = Boolean(asked.path);
  return [
    make('h1', isAlone ? [link('recipes', {}, 'Recipes'), answer.recipes.map(one => ` / ${one.kind}`)] : 'Recipes'),
    answer.recipes.length === 0 && remark(whyNoRecipes(answer, asked)),
    answer.isCut && remark('There are too many to list them all. A narrower search finds the others.'),
    answer.areChainsCut && remark('There are too many waits to follow them all.'),
    make(isAlone ? 'div.cards.recipes.alone' : 'div.cards.recipes',
      answer.chains?.map(waitChainCard), answer.recipes.map(recipe => recipeCard(recipe, answer.now, isAlone))),
    pages('recipes', asked, answer.next),
  ];
}

export const recipesPage = {
  draw: recipesView,
  tools: asked => [choice('kind', {'': 'all kinds'}), searchField(asked, 'under', 'Part of a name, or /path')],
  isImpatient: answer => answer.isSearching,
};
