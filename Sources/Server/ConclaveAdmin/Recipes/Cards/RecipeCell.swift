import ConclaveCore
import RecipeLayouts

/// A display element on a recipe's card, such as a text, a time or a button. The web page renders cells without knowing
/// the node layout of any recipe.
struct RecipeCell: JSONValue {
    enum Tone: String { case good, wait, bad, calm, soft }

    static let textBytes = 256
    static let empty = RecipeCell([:])

    private let members: JSONObject

    private init(_ members: JSONObject) { self.members = members }

    var json: JSON { members.json }

    static func text(_ text: String?) -> Self { text.map { Self.bytes($0.utf8) } ?? .empty }
    static func number(_ number: (some BinaryInteger)?) -> Self { text(number.map { String($0) }) }
    static func time(_ milliseconds: Int64?) -> Self { Self(["time": milliseconds]) }
    static func bar(_ done: Int64, of total: Int64?) -> Self { Self(["done": done, "total": total]) }
    static func recipe(_ path: NodePath?) -> Self { Self(["text": path?.text, "recipe": path?.text]) }
    static func session(of node: RecipeNode) -> Self { empty.with(session: node.session) }
    static func name(of node: RecipeNode) -> Self { bytes(node.name).linking(node) }

    static func bytes(_ bytes: some Collection<UInt8>) -> Self {
        Self(["text": String(bytes: bytes.prefix(textBytes)) + (bytes.count > textBytes ? "…" : "")])
    }

    static func tag(_ text: String, _ tone: Tone) -> Self {
        Self(["text": String(bytes: text.utf8.prefix(24)), "tone": tone.rawValue])
    }

    /// Returns a coloured tag for the state of a scheduled run, an agreement's change or a worker.
    static func outcome(_ word: String) -> Self {
        switch word {
        case "succeeded", "finished", "committed": tag(word, .good)
        case "failed", "interrupted", "aborted": tag(word, .bad)
        case "skipped": tag(word, .wait)
        default: tag(word, .calm)
        }
    }

    /// Returns a cell that shows the time elapsed from `start` to `end`, or to now if `end` is `nil`.
    static func since(_ start: Int64?, until end: Int64? = nil, isExact: Bool = true) -> Self {
        Self(["since": start, "until": end, "isBound": !isExact])
    }

    /// Returns a preview of a node's data. `shown` is the byte range of the user's payload, if the data has an
    /// envelope.
    static func data(of node: RecipeNode?, shown: Range<Int>? = nil) -> Self {
        guard let node else { return empty }
        guard let stat = node.stat else { return Self(["closed": true]) }
        return Self([
            "data": Base64.encode(node.data(limitBytes: textBytes)), "size": stat.dataLength,
            "shown": shown.map { [$0.lowerBound, $0.upperBound] },
        ])
    }

    static func identity(_ data: [UInt8]) -> Self {
        data == ContenderMarks.revocation ? text("(asked to release)") : data.isEmpty ? text("(no name)") : bytes(data)
    }

    static func identity(of node: RecipeNode) -> Self {
        node.stat == nil ? data(of: node) : identity(node.identity).linking(node)
    }

    /// A button. The page sends `values` with the request, and fills its dialog from `form`.
    static func action(_ name: String, _ title: String, _ values: JSONObject, form: JSONObject = [:]) -> Self {
        Self(["action": name, "text": title, "values": values, "form": form])
    }

    func linking(_ node: RecipeNode) -> Self { Self(members.adding(["node": node.path?.text])) }
    func with(session: SessionID?) -> Self { Self(members.adding(["session": session?.description])) }
}
