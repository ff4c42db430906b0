/// The plain form of names and passwords. Messages name the line and never a password.
///
/// ```
/// # a comment
/// shop:PASSWORD
/// +shop:SECOND-PASSWORD        both count, while its clients change over
/// ```
package struct UserList: Sendable {
    /// A user can have several.
    package private(set) var logins: [Login]
    /// What may not be meant as it is read.
    package private(set) var warnings: [String] = []

    /// - Parameter others: users from elsewhere. A line without `+` replaces the passwords that its user has so far.
    package init(_ text: String, after others: [Login] = []) throws(SecurityError) {
        var (first, second) = (Dictionary(grouping: others) { Array($0.user.utf8) }, [Login]())
        var lines: [[UInt8]: Int] = [:]
        for (index, whole) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let (line, place) = (whole.drop(while: \.isWhitespace), "line \(index + 1)")
            if line.isEmpty || line.first == "#" { continue }
            let parts = line.dropFirst(line.first == "+" ? 1 : 0).split(separator: ":", maxSplits: 1)
            guard parts.count == 2 else { throw SecurityError("\(place): must look like NAME:PASSWORD") }
            if [parts[0].last, parts[1].first, parts[1].last].contains(where: { $0?.isWhitespace == true }) {
                warnings.append("\(place): a blank at the colon or at the end counts as part of name or password")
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

extension [Login] {
    /// The passwords of a user, filled up to two with `nil`: the time that a login takes
    /// does not tell who is known.
    package func passwords(of user: some Sequence<UInt8>) -> [String?] {
        let known: [String?] = filter { $0.user.utf8.elementsEqual(user) }.map(\.password)
        return known + [String?](repeating: nil, count: Swift.max(0, 2 - known.count))
    }

    /// Why a login has failed, for the log. The one who has tried is not told.
    package func reasonToRefuse(_ user: String) -> String {
        contains { $0.user.utf8.elementsEqual(user.utf8) }
            ? "the password of \(user) is wrong" : "there is no user \(user.prefix(100))"
    }
}
