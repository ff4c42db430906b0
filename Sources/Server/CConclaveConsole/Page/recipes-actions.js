// The dialogs behind the buttons of recipes. The server says which there are, and what their requests carry.
import {$, button, bytesOf, choice, counted, decode, dialog, field, hex, make, remark, set, text, visible} from './parts.js';
import {settingProblem} from './editing.js';
import {ask} from './requests.js';

async function readRevision(path) {
  const node = await ask('node', {path});
  const bytes = bytesOf(node);
  const isCut = bytes.length < node.size;
  return {version: node.version, czxid: node.czxid, bytes, isCut, content: decode(bytes, isCut)};
}

// Pairs of a sign and a line, by the longest common subsequence. Beyond a million pairs only the equal ends count.
function lineDifference(before, after) {
  let [head, tail] = [0, 0];
  const shorter = Math.min(before.length, after.length);
  while (head < shorter && before[head] === after[head]) head++;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const [old, fresh] = [before, after].map(lines => lines.slice(head, lines.length - tail));
  const signed = (sign, lines) => lines.map(line => [sign, line]);
  const middle = old.length * fresh.length > 1e6 ? [...signed('-', old), ...signed('+', fresh)] : alignLines(old, fresh);
  return [...signed(' ', before.slice(0, head)), ...middle, ...signed(' ', before.slice(before.length - tail))];
}

function alignLines(old, fresh) {
  const common = Array.from({length: old.length + 1}, () => new Uint16Array(fresh.length + 1));
  for (let i = old.length - 1; i >= 0; i--) {
    for (let j = fresh.length - 1; j >= 0; j--) {
      common[i][j] = old[i] === fresh[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
    }
  }
  const lines = [];
  for (let i = 0, j = 0; i < old.length || j < fresh.length;) {
    const sign = old[i] === fresh[j] ? ' ' : i < old.length && common[i + 1][j] === common[i][j] ? '-' : '+';
    lines.push([sign, sign === '+' ? fresh[j] : old[i]]);
    if (sign !== '+') i++;
    if (sign !== '-') j++;
  }
  return lines;
}

function revisionDifference(before, after) {
  const lines = lineDifference(...[before, after].map(one => one.content?.split('\n') ?? hex(one.bytes).match(/.{1,48}/g)));
  const looks = {'-': 'div.bad', '+': 'div.good', ' ': 'div'};
  return [
    make('pre.difference', lines.map(([sign, line]) => make(looks[sign], `${sign} ${visible(line, '\t')}`))),
    before.isCut || after.isCut ? remark('Only the beginnings are compared.') :
      lines.every(([sign]) => sign === ' ') && remark('They are equal.'),
  ];
}

function recipeNotice(title, content) {
  $('dialog').replaceChildren(make('h2', title), make('div', content), button('Close', () => $('dialog').close()));
  $('dialog').showModal();
}

const recipeDialogs = {
  revoke: ({values, form}) => dialog(['Revoke the hold of ', text(form.who.text), '?'], 'Ask to release',
    remark('This is a request, and replaces the holder’s name. A holder that does not listen for it goes on.'),
    () => ask('revoke', values, '')),

  retry({values, form}) {
    const pick = (title, name, options, required) =>
      make('label', title, set(choice(name, options), {value: form[name] ?? '', required}));
    dialog(`Retry ${counted(values.count, 'dead letter')}?`, 'Put back', [
      remark('They become new items. A dead letter does not tell what kind of queue it came from.'),
      pick('Kind of queue', 'form', {'': 'choose…', fifo: 'first in, first out', priority: 'priority', delay: 'delay'}, true),
      field('Priority, in a priority queue', 'priority', {type: 'number', value: form.priority ?? ''}),
      pick('Layout', 'layout', {'': 'default', zookeeper: 'ZooKeeper', curator: 'Curator', kazoo: 'kazoo'}, false),
    ], value => ask('retry', {...values, form: value('form'), priority: value('priority'), layout: value('layout')}, ''));
  },

  async edit({values: {path}}) {
    const {version, czxid, content, isCut} = await readRevision(path);
    if (isCut || content == null || /[^\P{Cc}\n\t]/u.test(content)) {
      throw new Error('This value is too long, or has bytes that a text field would change. Use conclave config set.');
    }
    let warned;
    dialog(['Edit ', text(path)], 'Publish', [
      field('Value', 'data', {value: content, rows: 10, spellcheck: false}, 'textarea'),
      remark('Subscribers get it at once. The validation in your publishers does not run here.'),
    ], value => {
      const problem = settingProblem(content, value('data'));
      if (problem && warned !== value('data')) {
        warned = value('data');
        throw new Error(`This is not JSON: ${problem}. Publish again if you mean it.`);
      }
      return ask('set', {path, version, czxid}, value('data'));
    });
  },

  async compare({values, form}) {
    const [old, current] = await Promise.all([form.entry, values.path].map(readRevision));
    recipeNotice(`From version ${values.to} to version ${current.version}`, revisionDifference(old, current));
  },

  async rollback({values, form}) {
    const [old, current] = await Promise.all([form.entry, values.path].map(readRevision));
    dialog(['Roll ', text(values.path), ` back to version ${values.to}?`], `Publish as version ${current.version + 1}`,
      revisionDifference(current, old), () => ask('rollback', {...values, version: current.version}, ''));
  },
};

export const recipeButton = cell => button(cell.text, async () => {
  try {
    await recipeDialogs[cell.action](cell);
  } catch (error) {
    recipeNotice(cell.text, set(make('p', error.message), {role: 'alert'}));
  }
});
