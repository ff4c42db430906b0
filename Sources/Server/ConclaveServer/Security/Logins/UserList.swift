import ConclaveIdentity

/// A plain-text list of user names and passwords. Errors and warnings give the line number but never a password.
///
/// ```
/// # a comment
/// shop:PASSWORD
/// +shop:SECOND-PASSWORD        both passwords are valid, so that clients can switch gradually
/// ```
package struct UserList: Sendable {
    /// All accepted logins. A user with several passwords appears several times.
    package private(set) var logins: [Login]
    /// Warnings about lines that are valid but probably mistaken.
    package private(set) var warnings: [String] = []

    /// Parses a list and merges it with `others`, the logins from another source. A line without `+` replaces its
    /// user's earlier passwords.
    package init(_ text: String, after others: [Login] = []) throws(SecurityError) {
        var (first, second) = (Dictionary(grouping: others) { Array($0.user.utf8) }, [Login]())
        var lines: [[UInt8]: Int] = [:]
        for (index, whole) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let (line, place) = (whole.drop(while: \.isWhitespace), "line \(index + 1)")
            if line.isEmpty || line.first == "#" { continue }
            guard !TextFile.isDamaged(line.unicodeScalars) else { throw SecurityError("\(place): \(TextFile.refusal)") }
            let parts = line.dropFirst(line.first == "+" ? 1 : 0).split(separator: ":", maxSplits: 1)
            guard parts.count == 2 else { throw SecurityError("\(place): must look like NAME:PASSWORD") }
            if [parts[0].last, parts[1].first, parts[1].last].contains(where: { $0?.isWhitespace == true }) {
                warnings.append("\(place): a blank at the colon or line end is part of the name or password")
            }
            let login = Login(user: String(parts[0]), password: String(parts[1]))
            guard line.first != "+" else {
                second.append(login)
                continue
            }
            first[Array(login.user.utf8)] = [login]
            if let earlier = lines.updateValue(index + 1, forKey: Array(login.user.utf8)) {
                warnings.append("\(place): line \(earlier) no longer counts; +NAME:PASSWORD adds a second password")
            }
        }
        logins = first.sorted { $0.key.lexicographicallyPrecedes($1.key) }.flatMap(\.value) + second
    }
}
