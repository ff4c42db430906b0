extension [Login] {
    /// Returns a user's passwords, padded with `nil` to at least two entries, so that the duration of a login does not
    /// reveal whether the user exists.
    package func passwords(of user: some Sequence<UInt8>) -> [String?] {
        let known: [String?] = filter { $0.user.utf8.elementsEqual(user) }.map(\.password)
        return known + [String?](repeating: nil, count: Swift.max(0, 2 - known.count))
    }

    /// Returns the reason for a failed login. It is meant for the server's log and is not sent to the client.
    package func reasonToRefuse(_ user: String) -> String {
        contains { $0.user.utf8.elementsEqual(user.utf8) }
            ? "the password of \(user) is wrong" : "there is no user \(user.prefix(100))"
    }
}
