import ConclaveArguments
import ConclaveCore

/// Access control lists as people write them: `world:anyone:cdrwa,digest:user:hash:r`.
package enum ACLText {
    /// Reads a list; the id of an entry is everything between its first and its last colon.
    package static func parse(_ text: String) throws(ShellError) -> [ACL] {
        var list: [ACL] = []
        for entry in entries(text) {
            guard let first = entry.firstIndex(of: ":"), let last = entry.lastIndex(of: ":"), first != last else {
                throw ShellError("\(entry) does not have the form scheme:id:perm")
            }
            var permissions: Permissions = []
            for letter in entry[entry.index(after: last)...] {
                guard let known = Permissions.lettered.first(where: { $0.letter == letter }) else {
                    throw ShellError("Unknown perm type: \(letter)")
                }
                permissions.insert(known.permission)
            }
            let id = entry[entry.index(after: first)..<last]
            list.append(ACL(permissions, for: Identity(scheme: String(entry[..<first]), id: String(id))))
        }
        return list
    }

    /// Formats an ACL as `getAcl` prints it, with two lines for each entry.
    package static func lines(_ list: [ACL]) -> [String] {
        list.flatMap { ["'\($0.identity.scheme),'\($0.identity.id)", ": \($0.permissions.letters)"] }
    }

    /// Parses an ACL from a command-line argument, and reports mistakes as a usage error.
    static func parse(argument: String) throws(UsageError) -> [ACL] {
        do { return try parse(argument) } catch {
            throw UsageError("an ACL must look like SCHEME:ID:PERMISSIONS[,…], with permissions out of cdrwa")
        }
    }

    /// Splits an ACL into entries at commas. An `x509` id can itself contain commas and colons, so such an entry
    /// continues until its permissions are followed by a new scheme instead of another part of the subject.
    private static func entries(_ text: String) -> [String] {
        var entries: [String] = []
        for piece in text.split(separator: ",", omittingEmptySubsequences: false) {
            if let last = entries.last, last.hasPrefix("x509:"),
                !last.dropFirst(5).contains(":") || last.hasSuffix("\\")
                    || piece.prefix(while: { $0 != ":" }).contains("=")
            {
                entries[entries.count - 1] += "," + piece
            } else {
                entries.append(String(piece))
            }
        }
        return entries
    }
}
