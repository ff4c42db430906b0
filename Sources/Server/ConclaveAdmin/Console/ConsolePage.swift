import CConclaveConsole
import ConclaveCore

/// The console as a browser gets it: one page that loads nothing else. Its files are in `CConclaveConsole/Page`.
package enum ConsolePage {
    package static let path = "/console"
    /// The redirect to the console, sent to a browser that requests `/`.
    static let redirection = HTTPResponse(status: 302, type: "text/plain", headers: [("Location", path)])

    /// The page with its style and script inlined. Its Content Security Policy allows only that style and script, and
    /// uses Trusted Types to forbid turning strings into markup.
    static let response: HTTPResponse = {
        let style = String(cString: conclave_console_css())
        let lines = String(cString: conclave_console_js()).split(separator: "\n", omittingEmptySubsequences: false)
        let script = lines.filter { !$0.hasPrefix("import ") }.joined(separator: "\n")
        let hash = { (text: String) in "'sha256-\(Base64.encode(SHA2.hash256(Array(text.utf8))))'" }
        var response = HTTPResponse.html(
            String(cString: conclave_console_html())
                .replacing(#"<link rel="stylesheet" href="console.css">"#, with: "<style>\(style)</style>")
                .replacing(#" src="console.js">"#, with: ">" + script))
        response.policy += "; script-src \(hash(script)); style-src \(hash(style)); connect-src 'self'; img-src data:"
        response.policy += "; require-trusted-types-for 'script'"
        return response
    }()
}
