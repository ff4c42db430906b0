/// An HTTP response. Its headers are not escaped, so they must never contain text from a request.
struct HTTPResponse: Sendable {
    /// The default Content Security Policy. A browser may display the response, but may not load or run anything from
    /// it, or embed it in another page.
    static let closedPolicy = "default-src 'none'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"

    var status = 200
    var type: String
    var body: [UInt8] = []
    var headers: [(String, String)] = []
    var policy = closedPolicy

    static func json(_ object: JSONObject, status: Int = 200) -> HTTPResponse {
        HTTPResponse(status: status, type: "application/json", body: Array(object.text.utf8))
    }

    static func html(_ text: String) -> HTTPResponse {
        HTTPResponse(type: "text/html; charset=utf-8", body: Array(text.utf8))
    }

    func head(length: Int, closes: Bool) -> [UInt8] {
        var all = [
            ("Content-Type", type), ("Content-Length", "\(length)"), ("Cache-Control", "no-store"),
            ("Content-Security-Policy", policy), ("X-Content-Type-Options", "nosniff"),
            ("Cross-Origin-Resource-Policy", "same-origin"),
        ]
        if closes { all.append(("Connection", "close")) }
        let lines = (all + headers).map { "\($0): \($1)\r\n" }.joined()
        return Array("HTTP/1.1 \(status) \(Self.phrases[status] ?? "")\r\n\(lines)\r\n".utf8)
    }

    private static let phrases = [
        200: "OK", 302: "Found", 400: "Bad Request", 401: "Unauthorized", 403: "Forbidden", 404: "Not Found",
        405: "Method Not Allowed", 409: "Conflict", 413: "Content Too Large", 429: "Too Many Requests",
        431: "Request Header Fields Too Large", 500: "Internal Server Error", 503: "Service Unavailable",
        505: "HTTP Version Not Supported", 507: "Insufficient Storage",
    ]
}

/// The status and message with which a request is rejected.
struct HTTPError: Error {
    let status: Int
    let message: String?
    let headers: [(String, String)]

    init(_ status: Int, _ message: String?, headers: [(String, String)] = []) {
        self.status = status
        self.message = message
        self.headers = headers
    }

    func response(command: String? = nil) -> HTTPResponse {
        let start: JSONObject = command == nil ? [:] : ["command": command]
        var response = HTTPResponse.json(start.adding(["error": message]), status: status)
        response.headers = headers
        return response
    }
}
