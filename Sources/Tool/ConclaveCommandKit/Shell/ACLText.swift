import ConclaveArguments
import ConclaveClient
import ConclaveCore

/// Access control lists as people write them: `world:anyone:cdrwa,digest:user:hash:r`.
package enum ACLText {
    private static let noHash = ShellError(DigestIdentity.requirement)

    /// Reads a list; the id of an entry is everything between its first and its last colon.
    ///
    /// A `digest` id without a hash is refused, because it would match nobody and put a password into the servers' logs.
    ///
    /// - Parameter logins: the user's own credentials. A random password can look like a hash.
    package static func parse(_ text: String, logins: [Credential] = []) throws(ShellError) -> [ACL] {
        var list: [ACL] = []
        for entry in entries(text) {
            guard let first = entry.firstIndex(of: ":"), let last = entry.lastIndex(of: ":"), first != last else {
                throw ShellError("\(entry) does not have the form scheme:id:perm")
            }
            let identity = Identity(scheme: String(entry[..<first]), id: String(entry[first..<last].dropFirst()))
            // This check comes first, because the next error would quote a part of a password.
            if identity.scheme == "digest",
                !DigestIdentity.isWellFormed(identity.id)
                    || logins.contains(where: { $0.secret == Array(identity.id.utf8) })
            {
                throw noHash
            }
            var permissions: Permissions = []
            for letter in entry[entry.index(after: last)...] {
                guard let known = Permissions.lettered.first(where: { $0.letter == letter }) else {
                    throw ShellError("Unknown perm type: \(letter)")
                }
                permissions.insert(known.permission)
            }
            list.append(ACL(permissions, for: identity))
        }
        return list
    }

    /// Formats an ACL as `getAcl` prints it, with two lines for each entry.
    package static func lines(_ list: [ACL]) -> [String] {
        list.flatMap { ["'\($0.identity.scheme),'\($0.identity.id)", ": \($0.permissions.letters)"] }
    }

    /// Parses an ACL from a command-line argument, and reports mistakes as a usage error.
    static func parse(argument: String, logins: [Credential]) throws(UsageError) -> [ACL] {
        do { return try parse(argument, logins: logins) } catch {
            guard error != noHash else { throw UsageError(DigestIdentity.requirement) }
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
