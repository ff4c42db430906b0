// Changes of a node, and the layout of its data.
import {$, below, button, bytesOf, code, count, dialog, field, link, make, query, remark, set, text} from './parts.js';
import {visible} from './parts.js';
import {ask} from './requests.js';

const subtreeDeleteLimit = 1000;
const jsonIndentLimit = 20;

function jsonProblem(source) {
  try {
    JSON.parse(source);
    return null;
  } catch (error) {
    return error.message;
  }
}
const resemblesJSON = source => /^\s*[[{]/.test(source);

// Settings may have comments and trailing commas. Blanks take their place, so that errors name the right position.
function strictJSON(source) {
  const blank = token => token[0] === '"' ? token : token.replace(/[^\n]/g, ' ');
  return source.replace(/"(?:[^"\\]|\\.)*"?|\/\/.*|\/\*[\s\S]*?\*\//g, blank).replace(/"(?:[^"\\]|\\.)*"?|,(?=\s*[\]}])/g, blank);
}

// The reason why a setting that was JSON, or looks like it, cannot be read; null if there is none.
export function settingProblem(before, after) {
  const [old, edited] = [before, after].map(strictJSON);
  return indentedJSON(old) != null || /^\s*(\{|\[[^a-z])/i.test(edited) ? jsonProblem(edited) : null;
}

// Null unless it is an object or an array. Only white space changes: parsing would round large numbers and drop keys.
export function indentedJSON(source) {
  if (!resemblesJSON(source) || jsonProblem(source)) return null;
  let depth = 0;
  const newLine = () => '\n' + '  '.repeat(Math.min(depth, jsonIndentLimit));
  return source.replace(/"(?:[^"\\]|\\.)*"|[[{]\s*[\]}]|[[\]{},:]|\s+/g, token => {
    if (token[0] === '"') return token;
    if (token === '{' || token === '[') {
      depth++;
      return token + newLine();
    }
    if (token === '}' || token === ']') {
      depth--;
      return newLine() + token;
    }
    return token === ',' ? token + newLine() : token === ':' ? ': ' : token.replace(/\s/g, '');
  });
}

// Checks JSON while the user types. `read` objects once if the data was JSON and is so no longer.
function dataEditor(original) {
  const label = field('Data', 'data', {value: original, rows: 12, spellcheck: false}, 'textarea');
  const [area, verdict, wasJSON] = [label.lastChild, make('span'), indentedJSON(original) != null];
  const indent = button('Indent', () => set(area, {value: indentedJSON(area.value) ?? area.value}));
  let objected;
  area.oninput = () => {
    const [isMeant, problem] = [wasJSON || resemblesJSON(area.value), jsonProblem(area.value)];
    verdict.replaceChildren(!isMeant ? '' : text(problem ? `Not JSON: ${problem}` : 'Valid JSON'));
    verdict.className = problem ? 'bad' : 'good';
    indent.hidden = !isMeant || problem != null;
  };
  area.oninput();
  const read = () => {
    if (!wasJSON || !jsonProblem(area.value) || objected === area.value) return area.value;
    objected = area.value;
    throw new Error('The node holds JSON, but this text is not JSON. Save again to write it anyway.');
  };
  return {parts: [label, make('p.bar.verdict', verdict, indent)], read};
}

function editNodeData({path, version, czxid}, content) {
  const editor = dataEditor(content);
  dialog(['Edit ', text(path)], 'Save', editor.parts, () => ask('set', {path, version, czxid}, editor.read()));
}

function createChildNode({path}) {
  const editor = dataEditor('');
  dialog(['New child of ', text(path)], 'Create',
    [field('Name', 'child', {required: true, pattern: '[^\\/]+'}), editor.parts, remark('It gets the ACL of its parent.')],
    value => ask('create', {path: below(path, value('child'))}, editor.read()));
}

function editNodeACL({path, acl, aclVersion, czxid}) {
  const lines = acl.map(entry => `${entry.scheme}:${entry.id}:${entry.permissions}`).join('\n');
  dialog(['ACL of ', text(path)], 'Save', [
    field('One entry a line, as SCHEME:ID:RIGHTS', 'entries', {value: lines, rows: 6, required: true}, 'textarea'),
    remark('The rights are c (create), d (delete), r (read), w (write) and a (admin). ', code('auth::cdrwa'),
      ' gives you all of them. Without the right a you cannot change the ACL back.'),
  ], value => ask('acl', {path, version: aclVersion, czxid, entries: value('entries').trim()}, ''));
}

// Parents first. Throws if the subtree cannot be deleted whole.
async function listSubtree(top) {
  const nodes = [top];
  for (const {path, children, closed} of nodes) {
    if (closed) throw new Error(`You may not read ${visible(path)}.`);
    if (nodes.length + children > subtreeDeleteLimit) {
      throw new Error(`The console deletes at most ${count(subtreeDeleteLimit)} nodes at once. Use deleteall in conclave shell.`);
    }
    for (let after = children > 0 ? '' : null; after != null;) {
      const page = await ask('node', {path, sort: 'name', after});
      if (page.missing) throw new Error('The subtree has changed meanwhile.');
      nodes.push(...page.rows.map(row => ({...row, path: below(path, row.name)})));
      after = page.after;
    }
  }
  return nodes;
}

async function deleteSubtree(top) {
  const nodes = await listSubtree(top);
  const [total, owned] = [nodes.length, nodes.filter(node => node.session).length];
  dialog(['Delete ', text(top.path), '?'], total > 1 ? `Delete ${count(total)} nodes` : 'Delete node', [
    remark('This cannot be undone.', total > 1 && ' The nodes go one by one, and a node that has changed stops that.'),
    owned > 0 && make('p.notice.wait', total > 1 ? `Sessions own ${count(owned)} of them.` : 'A session owns it.',
      ' A client may go on as if it held what its node stands for.'),
  ], async () => {
    const form = $('dialog form');
    for (const {path, version, czxid} of nodes.toReversed()) {
      // Cancel takes the form away.
      if (!form.isConnected) throw new Error('Cancelled.');
      await ask('delete', {path, version, czxid}, '').catch(error => {
        throw total === 1 ? error : new Error(`${visible(path)}: ${error.message} Deleted: ${total - nodes.length} of ${total}.`);
      });
      nodes.pop();
    }
    location.hash = `node?${query({path: top.path.replace(/\/[^/]*$/, '')})}`;
  });
}

async function downloadNodeData({path, name}) {
  const href = URL.createObjectURL(await ask('data', {path}));
  set(make('a'), {href, download: name || 'root'}).click();
  setTimeout(() => URL.revokeObjectURL(href), 60e3);
}

// Why the data cannot be edited here; null if it can.
function editingObstacle(node, content) {
  if (node.onlyReads) return 'This console only reads (conclave.console).';
  if (node.you.length === 0) return 'Sign in to change nodes.';
  if (!node.mayWrite) return 'The ACL does not let you edit the data.';
  if (bytesOf(node).length < node.size) return 'The data is too large to edit here.';
  if (content == null) return 'The data cannot be edited here: it is not UTF-8 text.';
  if (content.includes('\r')) return 'The data cannot be edited here: a browser would drop its carriage returns.';
  return /[^\P{Cc}\n\t]/u.test(content) ? 'The data cannot be edited here: it has control characters.' : null;
}

export function nodeActions(node, content) {
  const obstacle = editingObstacle(node, content);
  const fitsEditor = !node.isACLCut && node.acl.every(entry => !/\p{Cc}/u.test(entry.id));
  const attempt = (title, action) => button(title, () => action(node).catch(error => {
    $('dialog').replaceChildren(make('h2', title), make('p.bad', error.message), button('Close', () => $('dialog').close()));
    $('dialog').showModal();
  }));
  return make('div.bar',
    !obstacle && button('Edit data', () => editNodeData(node, content)),
    node.mayCreate && button('New child', () => createChildNode(node)),
    node.mayAdminister && fitsEditor && button('Edit ACL', () => editNodeACL(node)),
    node.mayDelete && attempt('Delete', deleteSubtree),
    node.size > 0 && attempt('Download', downloadNodeData),
    node.recipe && link('recipes', {path: node.path}, `Show as ${node.recipe}`),
    obstacle && make('span.soft', obstacle),
    node.mayAdminister && !fitsEditor && make('span.soft', 'The ACL is too long to edit here, or has control characters.'));
}
