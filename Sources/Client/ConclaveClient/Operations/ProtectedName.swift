import ConclaveCore

/// The name of a protected node, `_c_<guid>-<name>`. The GUID lets a client find its node after a lost reply.
///
/// Source: Curator's protected mode. Using the same format lets Curator's tools recognise these nodes.
struct ProtectedName {
    let parent: String
    let prefix: String
    let name: Substring

    init(_ path: String, id: String) {
        let slash = path.lastIndex(of: "/") ?? path.startIndex
        parent = slash == path.startIndex ? "/" : String(path[..<slash])
        prefix = "_c_" + id + "-"
        name = path[slash...].dropFirst()
    }

    /// The path to send in the create request.
    var path: String { child(prefix + name) }

    func child(_ name: String) -> String { NodePath.text(of: name, below: parent) }

    /// Returns a random id formatted as a version 4 UUID.
    static func id(using random: RuntimeRandom) -> String {
        var bytes = withUnsafeBytes(of: (random.next(), random.next())) { Array($0) }
        bytes[6] = bytes[6] & 0x0F | 0x40
        bytes[8] = bytes[8] & 0x3F | 0x80
        var text = ""
        for (index, byte) in bytes.enumerated() {
            if [4, 6, 8, 10].contains(index) { text += "-" }
            text += byte < 16 ? "0" + String(byte, radix: 16) : String(byte, radix: 16)
        }
        return text
    }
}
