// The servers, their load and their elections.
import {card, code, count, curve, date, make, remark, set, size, span, table, tag, text} from './parts.js';

const tones = {
  leader: 'good', standalone: 'good', leading: 'good', follower: 'calm', observer: 'calm', following: 'calm',
  looking: 'wait', 'catching up': 'wait', 'read-only': 'wait', unknown: 'soft', __proto__: null,
};
let samples = [];

function ensembleView(state) {
  samples = [...samples.filter(old => old.uptime < state.uptime && old.now > state.now - 120e3), state];
  const tile = (title, value, more) => make('section', make('span.soft', title), make('b', value), more);
  const rate = (title, key) => {
    const rates = samples.slice(1).map((next, index) =>
      Math.max(0, Math.round((next[key] - samples[index][key]) * 1e3 / (next.uptime - samples[index].uptime))));
    return tile(title, count(rates.at(-1)) ?? '…', curve(rates.length === 1 ? [...rates, ...rates] : rates));
  };
  const leader = ['leader', 'follower', 'observer'].includes(state.role) &&
    state.members.find(member => member.role === 'leader');
  return [
    make('div',
      state.role === 'standalone' ? make('h1', 'This server stands alone') :
        leader ? make('h1', `Server ${leader.id} leads`) : make('h1.bad', 'This server has no leader'),
      remark(`Conclave ${state.release}, up for ${span(state.uptime)}` + (state.history ? `, history ${state.history}` : ""))),
    card('Servers',
      table(['Server', 'Role', 'Zxid', 'Behind', 'Connections', 'Queued', 'Latency'], state.members.map(member => [
        [make('b', member.id), ' ', text(member.host ?? ''), member.isThis && make('span.soft', ' this server')],
        tag(member.role, tones[member.role] ?? 'bad'), code(member.zxid),
        member.behind > 0 ? make('b.wait', count(member.behind)) : count(member.behind),
        count(member.connections), count(member.outstanding), span(member.latency),
      ])),
      state.members.some(member => member.role === 'unknown') &&
        remark('Not every server could be asked from here yet. The console of the leader knows all followers.')),
    make('div.tiles', rate('Reads/s here', 'reads'), rate('Transactions/s', 'transactions'),
      tile('Sessions', count(state.sessions)), tile('Watches here', count(state.watches)),
      tile('Nodes', count(state.nodes)), tile('Data', size(state.bytes))),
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
  return card('Elections', make('div.band', band), table(['Time', '', 'For'], stages.reverse().map(stage =>
    [make('span.soft', date(stage.time)), make('span.' + stage.tone, text(stage.text)), span(stage.lasted)])));
}

export const ensemblePage = {draw: ensembleView, isImpatient: () => samples.length < 2};
