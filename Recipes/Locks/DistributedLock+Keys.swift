import ConclaveCore

extension DistributedLock {
    /// Turns any string, such as an email address or a URL, into one valid node name for the path of a lock.
    ///
    /// ```swift
    /// let lock = DistributedLock(ensemble, at: "/accounts/" + DistributedLock.nodeName(for: email))
    /// ```
    ///
    /// Keys with different UTF-8 bytes get different names, even if Swift considers them equal. An ordinary key such as
    /// `ann@example.com` is its own name. No name looks like a contender or like a child that a recipe reserves.
    /// `docs/library/LockOptions.md` states the rule, which is the same in every release.
    ///
    /// - Returns: at most 201 ASCII characters.
    public static func nodeName(for key: String) -> String {
        let escaped = key.utf8.flatMap { KeyNames.isPlain($0) ? [$0] : Array(("%" + KeyNames.hexadecimal($0)).utf8) }
        guard escaped.count <= KeyNames.lengthLimit else {
            let digest = SHA2.hash256(Array(key.utf8)).map(KeyNames.hexadecimal).joined()
            return String(decoding: escaped.prefix(KeyNames.keptLength), as: UTF8.self) + "%%" + digest + "%"
        }
        // Every other percent sign precedes two digits, so the added one cannot make two names equal.
        let name = String(decoding: escaped, as: UTF8.self)
        return KeyNames.isSpecial(name) ? name + "%" : name
    }
}

/// The parts of the rule of ``DistributedLock/nodeName(for:)``. They must never change, not even for a new recipe,
/// because two releases would then take different locks for one key.
private enum KeyNames {
    /// The longest escaped key that is not abbreviated, and how much of a longer one is kept.
    static let lengthLimit = 200
    static let keptLength = 128

    private static let reserved = [
        "applied", "assigner", "assignment", "changes", "claims", "clients", "commands", "control", "done", "entries",
        "handed-over", "history", "inboxes", "leases", "lock", "locks", "marks", "members", "online", "participants",
        "putters", "queue", "ready", "runners", "schedulers", "shares", "slots", "state", "taken", "takers",
        "zookeeper",
    ]

    static func isPlain(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "a"..."z", "A"..."Z", "0"..."9", "-", ".", "_", "~", "@": true
        default: false
        }
    }

    static func hexadecimal(_ byte: UInt8) -> String {
        (byte < 16 ? "0" : "") + String(byte, radix: 16, uppercase: true)
    }

    /// Whether an escaped key is no valid name, or could be the name of a recipe's own node. A negative sequence number
    /// can have as few as nine digits.
    static func isSpecial(_ name: String) -> Bool {
        let endsInNumber = name.count >= 9 && name.suffix(9).allSatisfy(\.isNumber)
        return name.isEmpty || name.hasPrefix(".") || name.hasPrefix("_") || endsInNumber || reserved.contains(name)
    }
}
