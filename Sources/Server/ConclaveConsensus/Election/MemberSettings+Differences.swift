extension MemberSettings {
    /// Describes each setting in which another server differs noticeably from this one, together with the effect.
    func differences(to other: MemberSettings) -> [String] {
        var found: [String] = []
        func compare(
            _ key: String, _ value: (MemberSettings) -> Int64, _ unit: String, by factor: Int64, _ effect: String
        ) {
            // Clamp the local value, because the peer's value arrived in a 32-bit field.
            let (here, there) = (min(value(self), Int64(Int32.max)), value(other))
            guard here != there, max(here, there) >= factor * min(here, there) else { return }
            found.append("\(key) is \(there) \(unit) there and \(here) \(unit) here: \(effect)")
        }
        compare(
            "conclave.leaderTimeout", \.leaderTimeoutMilliseconds, "ms", by: 1,
            "the leader's value counts, and a server with 0 waits for syncLimit")
        compare("tickTime", \.tickMilliseconds, "ms", by: 2, "the leader's tick decides how late sessions expire")
        compare("initLimit x tickTime", \.initMilliseconds, "ms", by: 2, "the shorter time ends a catch-up")
        compare("syncLimit x tickTime", \.syncMilliseconds, "ms", by: 2, "the shorter time ends a silent connection")
        let sessions = "a session's timeout depends on the server that creates it"
        compare("minSessionTimeout", \.minimumSessionMilliseconds, "ms", by: 1, sessions)
        compare("maxSessionTimeout", \.maximumSessionMilliseconds, "ms", by: 1, sessions)
        compare("jute.maxbuffer", \.requestBytes, "bytes", by: 1, "one server refuses writes that the other takes")
        return found
    }
}
