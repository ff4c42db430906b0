extension ConsolePage {
    /// The script: the ensemble, the tree and the sessions.
    static let views = #"""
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

        const below = (path, name) => (path === '/' ? '' : path) + '/' + name;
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
        """#
}
