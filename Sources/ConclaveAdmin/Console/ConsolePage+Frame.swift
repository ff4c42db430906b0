extension ConsolePage {
    /// The script: requests, signing in, and the change between views.
    static let frame = #"""
        const views = {ensemble: ensembleView, node: nodeView, sessions: sessionsView, recipes: recipesView, __proto__: null};
        // The credential is kept nowhere else: it goes with the page.
        let credential = null;
        let timer, serial = 0;

        async function ask(what, values, body, proof = credential) {
          const headers = {'X-Conclave': 'console'};
          if (proof) headers.Authorization = String.fromCharCode(...new TextEncoder().encode(proof));
          let answer;
          try {
            const address = `${location.origin}${location.pathname.replace(/\/$/, '')}/${what}?${query(values)}`;
            const method = body == null ? 'GET' : 'POST';
            answer = await (await fetch(address, {method, headers, body, signal: AbortSignal.timeout(15e3)})).json();
          } catch {
            throw set(new Error('The server does not answer.' + (body == null ? '' : ' The outcome is unknown.')), {isSilence: true});
          }
          if (answer.error) throw new Error(answer.error[0].toUpperCase() + answer.error.slice(1) + '.');
          return answer;
        }

        function place() {
          const [name, ...rest] = location.hash.slice(1).split('?');
          return [name in views ? name : 'ensemble', Object.fromEntries(new URLSearchParams(rest.join('?')))];
        }

        // Keeps the focus, and how far the data is scrolled.
        function draw(parts) {
          const controls = () => [...document.querySelectorAll('main a, main button')];
          const [focused, scrolled] = [controls().indexOf(document.activeElement), $('pre')?.scrollTop];
          $('main').replaceChildren(...present(parts));
          controls()[focused]?.focus({preventScroll: true});
          $('pre')?.scrollTo(0, scrolled ?? 0);
        }

        async function refresh() {
          clearTimeout(timer);
          const [turn, [name, asked]] = [++serial, place()];
          const answer = await ask(name, asked).catch(error => ({error}));
          if (turn !== serial) return;
          timer = setTimeout(tick, answer.isSearching || name === 'ensemble' && samples.length === 0 ? 400 : 2000);
          $('#problem').textContent = answer.error?.message ?? '';
          $('main').classList.toggle('stale', Boolean(answer.error));
          if (answer.error?.isSilence) return;
          if (!answer.error) $('#you').replaceChildren(text(answer.you.join(', ')));
          draw(answer.error ? [] : views[name](answer, asked));
        }

        // Nothing moves while somebody selects text or clicks, and a hidden page asks for nothing.
        function tick() {
          const isBusy = document.hidden || $('main:active') || $('dialog').open || !getSelection().isCollapsed;
          if (isBusy) timer = setTimeout(tick, 300); else refresh();
        }

        function search(name, asked) {
          const input = (key, title) => set(make('input'),
            {name: key, placeholder: title, ariaLabel: title, value: asked[key] ?? '', autocapitalize: 'off', spellcheck: false});
          const kind = choice('kind', {'': 'all kinds', ...Object.fromEntries(Object.keys(kinds).map(key => [key, key]))});
          const fields = {
            node: input('path', 'Path'), sessions: input('id', 'Session id'), recipes: [kind, input('under', 'Path prefix')],
          }[name];
          const form = make('form.bar', fields, make('button', 'Go'));
          set(kind, {value: asked.kind ?? '', onchange: () => form.requestSubmit()});
          form.onsubmit = event => {
            event.preventDefault();
            location.hash = `${name}?${query(Object.fromEntries(new FormData(form)))}`;
          };
          return fields ? [form] : [];
        }

        function enter() {
          const [name, asked] = place();
          for (const tab of $('nav').children) tab.ariaCurrent = tab.hash === '#' + name ? 'page' : null;
          document.title = `${$('nav [aria-current]').textContent} · ${location.host} · Conclave`;
          $('#tools').replaceChildren(...search(name, asked));
          $('#problem').textContent = '';
          draw([]);
          refresh();
        }

        function become(proof) {
          credential = proof;
          $('#sign').textContent = proof ? 'Sign out' : 'Sign in';
          $('#you').replaceChildren();
          enter();
        }

        $('#sign').onclick = () => credential ? become(null) : dialog('Sign in', 'Continue', [
          make('label', 'Scheme', choice('scheme', {digest: 'digest', sasl: 'sasl'})),
          field('User', 'user', {required: true, autocomplete: 'username', autocapitalize: 'off'}),
          field('Password', 'password', {type: 'password', autocomplete: 'current-password'}),
          remark('With digest, any password makes an identity. A wrong one opens no closed node.'),
          !isSecureContext && make('p.bad', 'This connection is not encrypted: others on the network can read the password.'),
        ], async value => {
          const proof = `${value('scheme')} ${value('user')}:${value('password')}`;
          await ask('ensemble', {}, null, proof);
          become(proof);
        });
        $('dialog').onclose = () => $('dialog').open || $('dialog').replaceChildren();
        addEventListener('hashchange', enter);
        enter();
        """#
}
