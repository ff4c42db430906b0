// The servers, their load and their elections.
import {card, code, count, date, make, remark, set, size, span, table, tag, text} from './parts.js';

const tones = {
  leader: 'good', standalone: 'good', leading: 'good', follower: 'calm', observer: 'calm', following: 'calm',
  looking: 'wait', 'catching up': 'wait', 'read-only': 'wait', unknown: 'soft', __proto__: null,
};

// The addresses of the other servers' consoles, by id. They are kept for when this server is gone.
const peerConsoles = new Map();
export function rememberConsoles({members}) {
  for (const id of peerConsoles.keys()) if (!members.some(member => member.id === id)) peerConsoles.delete(id);
  for (const member of members) if (member.console) peerConsoles.set(member.id, member.console);
}
export const consoleLink = (id, title, hash = '') =>
  peerConsoles.has(id) ? set(make('a', title), {href: peerConsoles.get(id) + hash}) : null;
export const otherConsoles = () => [...peerConsoles.keys()].map(id => [' ', consoleLink(id, `Try server ${id}.`, location.hash)]);

// A sample is the uptime, followed by counters.
function rateChart(title, samples, column) {
  const rates = samples.slice(1).map((next, index) =>
    Math.max(0, Math.round((next[column] - samples[index][column]) * 1e3 / (next[0] - samples[index][0]))));
  if (rates.length < 2) return make('section.tile', make('span.soft', title), make('b', count(rates[0]) ?? '…'));
  const highest = Math.max(1, ...rates);
  const top = [1, 2, 5, 10].map(step => step * 10 ** Math.floor(Math.log10(highest))).find(round => round >= highest);
  const [box, line, area] = ['svg', 'polyline', 'polygon']
    .map(name => document.createElementNS('http://www.w3.org/2000/svg', name));
  const [start, end] = [samples[1][0], samples.at(-1)[0]];
  const points = rates.map((rate, index) => `${(samples[index + 1][0] - start) / (end - start)},${1 - rate / top}`).join(' ');
  box.setAttribute('viewBox', '0 0 1 1');
  box.setAttribute('preserveAspectRatio', 'none');
  line.setAttribute('points', points);
  area.setAttribute('points', `0,1 ${points} 1,1`);
  box.append(area, line);
  const axis = (name, ...marks) => make('div.soft.' + name, marks.map(mark => make('span', mark)));
  return make('section.tile', make('span.soft', title), make('b', count(rates.at(-1))),
    make('div.chart', axis('y-axis', count(top), '0'), box, axis('x-axis', `${span(end - start)} ago`, 'now')));
}

function quorumNotice({role, critical, survivesFailure}, leader) {
  if (role === 'standalone') return null;
  if (!leader) return make('p.notice.bad', make('b', 'Writes have stopped here. '), 'They resume when this server joins a quorum.');
  if (survivesFailure) return make('p.notice.good', 'Writes go on if any one server fails.');
  if (critical.length === 0) {
    return make('p.notice.soft', 'This server cannot tell whether writes survive one more failure. The leader’s console can.');
  }
  return make('p.notice.wait', make('b', 'One more failure stops writes. '),
    `The quorum cannot do without server ${new Intl.ListFormat('en', {type: 'disjunction'}).format(critical)}`,
    role === 'leader' ? '.' : ', as far as this server can see.');
}

function serverRow(member) {
  const host = member.host?.includes(':') ? `[${member.host}]` : member.host;
  return [
    [make('b', member.id), ' ', text(host ? host + (member.port ? `:${member.port}` : '') : `port ${member.port}`),
      member.isThis && make('span.soft', ' this server')],
    [tag(member.role, tones[member.role] ?? 'bad'), member.votes === false ? make('span.soft', ' no vote') :
      member.group != null && make('span.soft', ` group ${member.group}, weight ${member.weight}`)],
    code(member.zxid), member.behind > 0 ? make('b.wait', count(member.behind)) : count(member.behind),
    count(member.connections), count(member.outstanding), span(member.latency),
    member.adminPort && (consoleLink(member.id, member.adminPort) ?? member.adminPort),
  ];
}

function ensembleView(state) {
  rememberConsoles(state);
  const tile = (title, value) => make('section.tile', make('span.soft', title), make('b', value));
  const leader = ['leader', 'follower', 'observer'].includes(state.role) &&
    state.members.find(member => member.role === 'leader');
  return [
    make('div',
      state.role === 'standalone' ? make('h1', 'This server stands alone') :
        leader ? make('h1', `Server ${leader.id} leads`) : make('h1.bad', 'This server has no leader'),
      remark(`Conclave ${state.release}, up for ${span(state.uptime)}`, state.history && `, cluster id ${state.history}`)),
    quorumNotice(state, leader),
    make('section.crowded', make('h2', 'Servers'),
      table(['Server', 'Role', 'Zxid', 'Behind', 'Connections', 'Queued', 'Latency', 'Admin port'], state.members.map(serverRow)),
      state.members.some(member => member.role === 'unknown') &&
        remark('Not every server could be asked from here yet. The console of the leader knows all followers.')),
    make('div.tiles', tile('Sessions', count(state.sessions)), tile('Watches here', count(state.watches)),
      tile('Nodes', count(state.znodeCount)), tile('Data', size(state.bytes))),
    make('div.cards', rateChart('Reads/s here', state.samples, 1), rateChart('Transactions/s', state.samples, 2)),
    make('div.cards',
      card('Latency here', remark('Over the last one to two minutes.'),
        table(['', 'Median', '99 %', '99.9 %'], state.latencies.filter(row => row.microseconds[0] != null)
          .map(row => [text(row.name), ...row.microseconds.map(time => span(time / 1e3))]))),
      state.events.length > 0 && timeLine(state)),
  ];
}

function timeLine({events, now}) {
  const stages = events.map((event, index) =>
    ({...event, tone: tones[event.kind] ?? 'bad', lasted: (events[index + 1]?.time ?? now) - event.time}));
  const band = stages.slice(-60).map(stage => {
    const piece = set(make('span.' + stage.tone), {title: stage.text});
    piece.style.flexGrow = Math.max(1, stage.lasted);
    return piece;
  });
  return card('Server elections', make('div.band', band), table(['Time', '', 'For'], stages.reverse().map(stage =>
    [make('span.soft', date(stage.time)), make('span.' + stage.tone, text(stage.text)), span(stage.lasted)])));
}

export const ensemblePage = {draw: ensembleView, isImpatient: state => state.members.some(member => member.role === 'unknown')};
