import ConclaveCore

/// The console as a browser gets it: one page that loads nothing else. It is compiled in, so the tool stays one file.
package enum ConsolePage {
    package static let path = "/console"

    /// The policy lets only this style and this script run, and makes every way from a string to markup an error.
    static let response: HTTPResponse = {
        let script = [parts, views, recipes, frame].joined(separator: "\n")
        let hash = { (text: String) in "'sha256-\(Base64.encode(SHA2.hash256(Array(text.utf8))))'" }
        var response = HTTPResponse.html(
            "\(head)<style>\(style)</style>\(body)<script type=\"module\">\(script)</script>")
        response.policy += "; script-src \(hash(script)); style-src \(hash(style)); connect-src 'self'; img-src data:"
        response.policy += "; require-trusted-types-for 'script'"
        return response
    }()

    private static let head = """
        <!doctype html>
        <html lang="en">
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <link rel="icon" href="data:,">
        <title>Conclave</title>
        """

    private static let body = """
        <header>
          <strong>Conclave</strong>
          <nav>
            <a href="#ensemble">Ensemble</a><a href="#node">Tree</a><a href="#sessions">Sessions</a>
            <a href="#recipes">Recipes</a>
          </nav>
          <span id="you"></span><button id="sign">Sign in</button>
        </header>
        <noscript>The console needs JavaScript.</noscript>
        <div id="tools"></div>
        <p id="problem" role="alert"></p>
        <main></main>
        <dialog></dialog>
        """

    private static let style = """
        :root {
          color-scheme: light dark;
          --page: #f4f5f7; --card: #fff; --ink: #1b2028; --soft: #5b6472; --line: #dde1e7;
          --link: #1a5bc4; --good: #116b36; --wait: #835400; --bad: #b3202b;
        }
        @media (prefers-color-scheme: dark) {
          :root {
            --page: #11141a; --card: #1b2029; --ink: #e6e9ee; --soft: #9da7b6; --line: #303846;
            --link: #82b4ff; --good: #62d38e; --wait: #ecbb5c; --bad: #ff8f96;
          }
        }
        * { box-sizing: border-box; min-width: 0; }
        body {
          max-width: 74rem; margin: 0 auto; padding: 0 1rem 3rem; overflow-wrap: break-word;
          background: var(--page); color: var(--ink); font: 15px/1.45 system-ui, sans-serif;
        }
        header, .bar { display: flex; flex-wrap: wrap; align-items: center; gap: .5rem; }
        header { margin-bottom: 1rem; border-bottom: 1px solid var(--line); }
        header strong { margin-right: 1rem; font-size: 1.15rem; }
        nav { display: flex; }
        nav a { padding: .85rem .8rem; color: var(--soft); }
        nav a[aria-current] { color: var(--ink); box-shadow: inset 0 -3px var(--link); }
        #you { flex: 1; overflow: hidden; text-align: right; text-overflow: ellipsis; color: var(--soft); }
        #you bdi { white-space: nowrap; }
        a { color: var(--link); text-decoration: none; }
        main a:hover { text-decoration: underline; }
        h1 { margin: 0; font-size: 1.3rem; }
        h2 { margin: 0 0 .5rem; font-size: 1rem; }
        p { margin: .4rem 0; }
        button, input, select, textarea {
          padding: .4rem .7rem; border: 1px solid var(--line); border-radius: 6px;
          background: var(--card); color: inherit; font: inherit;
        }
        button { cursor: pointer; }
        #tools form { margin-bottom: 1rem; }
        #tools input { flex: 1; }
        main, .cards, .tiles { display: grid; gap: 1rem; }
        main.stale { opacity: .5; }
        .cards { grid-template-columns: repeat(auto-fit, minmax(min(100%, 30rem), 1fr)); }
        .tiles { grid-template-columns: repeat(auto-fit, minmax(9.5rem, 1fr)); }
        .tiles b { display: block; font-size: 1.4rem; }
        section, dialog, [role=alert] {
          padding: .8rem 1rem; border: 1px solid var(--line); border-radius: 8px; background: var(--card);
        }
        [role=alert] { margin: 0 0 1rem; border-color: var(--bad); color: var(--bad); }
        [role=alert]:empty { display: none; }
        table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums; }
        th, td { padding: .35rem .9rem .35rem 0; text-align: left; vertical-align: baseline; white-space: nowrap; }
        td { border-top: 1px solid var(--line); }
        th, dt, .soft { color: var(--soft); font-size: .87rem; font-weight: normal; }
        dl { display: grid; grid-template-columns: max-content 1fr; gap: .2rem 1rem; align-items: baseline; margin: 0; }
        dd { margin: 0; }
        bdi, pre { white-space: pre-wrap; overflow-wrap: anywhere; }
        pre, code, textarea { font: .87rem/1.5 ui-monospace, monospace; }
        pre { max-height: 24rem; margin: 0; overflow: auto; }
        .tag { padding: .05rem .5rem; border: 1px solid; border-radius: 1rem; font-size: .8rem; font-weight: normal; }
        .good { color: var(--good); } .wait { color: var(--wait); } .bad { color: var(--bad); }
        .calm { color: var(--link); }
        svg { display: block; width: 100%; height: 2rem; fill: none; stroke: var(--link); stroke-width: 2; }
        polyline { vector-effect: non-scaling-stroke; }
        progress { width: 6rem; margin-right: .5rem; accent-color: var(--link); }
        .band { display: flex; gap: 1px; height: .8rem; margin: .5rem 0; }
        .band span { min-width: 3px; border-radius: 2px; background: currentColor; }
        dialog { width: min(36rem, 94vw); color: inherit; }
        dialog::backdrop { background: #0008; }
        label, label > * { display: block; width: 100%; margin-bottom: .7rem; }
        @media (max-width: 46rem) {
          header { padding-top: .6rem; }
          nav { order: 1; width: 100%; justify-content: space-between; }
          nav a { padding: .7rem .3rem; }
          thead { display: none; }
          table, tbody { display: block; }
          tr { display: flex; flex-wrap: wrap; align-items: baseline; padding: .45rem 0; border-top: 1px solid var(--line); }
          td { padding: .1rem .9rem .1rem 0; border: 0; white-space: normal; }
          td:empty { display: none; }
          td + td::before { content: attr(data-title) " "; color: var(--soft); font-size: .8rem; }
        }
        """
}
