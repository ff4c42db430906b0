import ConclaveCore

/// Specifies how a decoder handles invalid UTF-8 in an identity.
///
/// Java encodes a character outside the Basic Multilingual Plane as two three-byte surrogates, which is invalid UTF-8.
/// Files and replies from Apache ZooKeeper can contain such text, so it is repaired there. In requests it is rejected,
/// because two different identities could become equal after the repair.
package enum IdentityText: Sendable {
    case strict
    case repaired
}

extension ByteReader {
    /// Reads an ACL, which is a vector of `{int permissions, ustring scheme, ustring id}`. A null vector counts as
    /// empty.
    package mutating func readACL(_ text: IdentityText = .strict) throws(DecodingError) -> [ACL] {
        if continues(with: openListBytes) {
            try skip(openListBytes.count)
            return .open
        }
        let count = try readCount(minimumElementBytes: 12)
        var list: [ACL] = []
        list.reserveCapacity(count)
        for _ in 0..<count {
            let permissions = Permissions(rawValue: try readInt32())
            list.append(ACL(permissions, for: try readIdentity(text)))
        }
        return list
    }

    private func continues(with wanted: [UInt8]) -> Bool {
        guard remaining >= wanted.count else { return false }
        return bytes.span.extracting(offset..<(offset + wanted.count)).hasSameBytes(as: wanted.span)
    }

    /// Reads an identity, which is encoded as `{ustring scheme, ustring id}`.
    package mutating func readIdentity(_ text: IdentityText) throws(DecodingError) -> Identity {
        switch text {
        case .strict:
            // Some clients send null for an empty string, as kazoo does for the id of the `auth` scheme. Accept that
            // here, and leave the decision to ACL validation.
            let scheme = try readString() ?? ""
            return Identity(scheme: scheme, id: try readString() ?? "")
        case .repaired:
            let scheme = try readRepairedText("scheme")
            return Identity(scheme: scheme, id: try readRepairedText("id"))
        }
    }
}

/// The encoding of the open ACL, which most nodes use. The decoder recognises these bytes and returns the shared
/// `.open` array, which needs no allocation and compares quickly by its address.
private let openListBytes: [UInt8] = {
    var writer = ByteWriter()
    writer.writeEntries(of: .open)
    return writer.bytes
}()

extension ByteWriter {
    package mutating func writeACL(_ list: [ACL]) {
        if list == .open { writeRaw(openListBytes) } else { writeEntries(of: list) }
    }

    fileprivate mutating func writeEntries(of list: [ACL]) {
        writeInt32(Int32(list.count))
        for entry in list {
            writeInt32(entry.permissions.rawValue)
            writeIdentity(entry.identity)
        }
    }

    package mutating func writeIdentity(_ identity: Identity) {
        writeString(identity.scheme)
        writeString(identity.id)
    }
}
