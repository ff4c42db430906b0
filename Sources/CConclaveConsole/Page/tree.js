// A node and its children.
import {below, button, bytesOf, card, code, count, date, decode, dialog, facts, field, hex, link, make} from './parts.js';
import {pages, present, preview, query, remark, searchField, sessionLink, size, table, tag, text} from './parts.js';
import {visible} from './parts.js';
import {ask} from './requests.js';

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

export const treePage = {draw: nodeView, tools: asked => searchField(asked, 'path', 'Path')};
