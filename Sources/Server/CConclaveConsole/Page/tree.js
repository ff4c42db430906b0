// A node and its children.
import {indentedJSON, nodeActions} from './editing.js';
import {findField, listPosition, sortChoice, sortingHead} from './lists.js';
import {below, bytesOf, card, choice, code, count, date, decode, facts, hex, link, make, preview} from './parts.js';
import {remark, searchField, sessionLink, set, size, storedInteger, table, tag, text, visible} from './parts.js';

const rights = {c: 'create', d: 'delete', r: 'read', w: 'write', a: 'admin'};
const childOrders = {
  name: ['A to Z', 'Z to A'], created: ['oldest first', 'newest first'], changed: ['changed first', 'changed last'],
  size: ['smallest first', 'largest first'], children: ['fewest children', 'most children'],
};

// Slashes may be missing or doubled, and dots mean what they mean in a shell.
function normalPath(typed) {
  const names = [];
  for (const name of typed.split('/')) {
    if (name === '..') names.pop(); else if (name !== '' && name !== '.') names.push(name);
  }
  return '/' + names.join('/');
}

function breadcrumbs(path) {
  const names = path.split('/').filter(Boolean);
  return make('h1', link('node', {}, 'root'), names.map((name, index) =>
    [' / ', link('node', {path: '/' + names.slice(0, index + 1).join('/')}, text(name))]));
}

function nodeDataCard(node, content, asked) {
  const bytes = bytesOf(node);
  const [isCut, integer] = [bytes.length < node.size, storedInteger(bytes)];
  const indented = !isCut && content != null ? indentedJSON(content) : null;
  return card(`Data, ${size(node.size)}`,
    make('pre', content == null || integer ? hex(bytes) : visible(asked.raw ? content : indented ?? content, '\n\t')),
    integer && remark(integer), isCut && remark(`These are the first ${size(bytes.length)}. The download has all.`),
    indented && remark('Valid JSON. ', link('node', {...asked, raw: asked.raw ? null : 1},
      asked.raw ? 'Show indented' : 'Show as stored')));
}

function childrenCard(title, node, asked) {
  const heads = Object.entries({Name: 'name', Data: null, Size: 'size', Children: 'children', Changed: 'changed'})
    .map(([head, order]) => order ? sortingHead('node', asked, head, order) : head);
  const position = () => listPosition('node', asked, node, node.rows.length);
  return card(title, position(), table(heads, node.rows.map(row => [
    [link('node', {path: row.path ?? below(node.path, row.name)}, text(row.path ?? row.name)),
      row.session && [' ', tag('ephemeral', 'soft')]],
    preview(row), row.size ? size(row.size) : null, row.children ? count(row.children) : null, date(row.changed),
  ])), node.rows.length > 20 && position());
}

function nodeView(node, asked) {
  if (node.missing) {
    return [
      breadcrumbs(node.path), make('p.notice.wait', 'There is no node ', text(node.missing), '.'),
      childrenCard(['Similar names below ', text(node.path)], node, {...asked, find: node.missing.split('/').at(-1)}),
    ];
  }
  const content = decode(bytesOf(node), bytesOf(node).length < node.size);
  return [
    breadcrumbs(node.path), nodeActions(node, content), node.size > 0 && nodeDataCard(node, content, asked),
    node.children > 0 && childrenCard(asked.scope ? 'Subtree' : `Children, ${count(node.children)}`, node, asked),
    make('div.cards',
      card('Node', facts({
        Created: [date(node.created), ' ', code(node.czxid)], Changed: [date(node.changed), ' ', code(node.mzxid)],
        Version: node.version, Size: size(node.size), Session: sessionLink(node.session),
      })),
      card('ACL', table(['Who', 'May'], node.acl.map(entry =>
        [text(`${entry.scheme}:${entry.id}`), text([...entry.permissions].map(letter => rights[letter]).join(', '))])),
        node.aclCount > node.acl.length && remark(`And ${count(node.aclCount - node.acl.length)} more.`))),
  ];
}

function treeTools(asked) {
  const path = searchField(asked, 'path', 'Path');
  // Only what was typed or pasted loses its blanks: a name in a link may end with one.
  path.onchange = () => set(path, {value: path.value.trim()});
  return [
    path, findField(asked, 'Search names'),
    set(choice('scope', {'': 'children', subtree: 'subtree'}), {value: asked.scope ?? ''}), sortChoice(asked, childOrders),
  ];
}

export const treePage = {
  draw: nodeView, tools: treeTools, complete: asked => ({sort: 'name', ...asked, path: normalPath(asked.path ?? '')}),
};
